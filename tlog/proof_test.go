package tlog_test

import (
	"encoding/base64"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/sumdb/note"
	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// goldenKey verifies testdata/put.tlog-proof, a proof for the golden put record that
// filippo.io/torchwood generated and accepts.
const goldenKey = "example.com/ledger+f606cde2+AT73hxyGN6pr/ViG3TVakycxdd13h4q4LY421uwVU+Wb"

func goldenProof(t testing.TB) string {
	text, err := os.ReadFile("testdata/put.tlog-proof")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestProofFromOtherImplementation(t *testing.T) {
	text := goldenProof(t)
	p, err := tlog.ParseProof(text)
	if err != nil {
		t.Fatal(err)
	}
	r, err := tlog.ParseRecord(p.Extra)
	if err != nil || r.Seq != p.Index || string(r.Key) != "a" {
		t.Fatalf("%+v, %v", r, err)
	}
	v, err := note.NewVerifier(goldenKey)
	if err != nil {
		t.Fatal(err)
	}
	signed, err := note.Open([]byte(p.Checkpoint), note.VerifierList(v))
	if err != nil {
		t.Fatal(err)
	}
	c, _, err := tlog.ParseCheckpoint(signed.Text)
	if err != nil {
		t.Fatal(err)
	}
	if err := merkle.VerifyInclusion(r.LeafHash(), p.Index, c.Size, p.Path, c.Root); err != nil {
		t.Error(err)
	}
	if again, err := p.Text(); err != nil || again != text {
		t.Errorf("%v: it is written as\n%s", err, again)
	}
}

func TestProofRoundTrip(t *testing.T) {
	golden, err := tlog.ParseProof(goldenProof(t))
	if err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		p := tlog.Proof{Index: rapid.Uint64Range(0, 39).Draw(t, "index"), Checkpoint: golden.Checkpoint}
		if n := rapid.IntRange(0, 100).Draw(t, "extra"); n > 0 {
			p.Extra = rapid.SliceOfN(rapid.Byte(), n, n).Draw(t, "extra")
		}
		for range rapid.IntRange(0, 64).Draw(t, "path") {
			p.Path = append(p.Path, merkle.Hash(rapid.SliceOfN(rapid.Byte(), 32, 32).Draw(t, "hash")))
		}
		text, err := p.Text()
		if err != nil {
			t.Fatal(err)
		}
		got, err := tlog.ParseProof(text)
		if err != nil || got.Index != p.Index || got.Checkpoint != p.Checkpoint || string(got.Extra) != string(p.Extra) ||
			!slices.Equal(got.Path, p.Path) {
			t.Fatalf("%+v, %v, want %+v", got, err, p)
		}
	})
}

func TestParseProofRejectsMalformed(t *testing.T) {
	text := goldenProof(t)
	hash := "NpDRcJo3KwA+yKhlK9BVuxid3J1cQJb/yoePQ9cBJjA=\n"
	extra := text[strings.Index(text, "extra "):strings.Index(text, "index ")]
	for _, c := range []struct{ name, old, new string }{
		{"another version", "@v1", "@v2"},
		{"no title", "c2sp.org/tlog-proof@v1\n", ""},
		{"a line before it", "c2sp.org/tlog-proof@v1\n", "\nc2sp.org/tlog-proof@v1\n"},
		{"carriage returns", "12\n", "12\r\n"},
		{"extra data that is empty", extra, "extra \n"},
		{"extra data without padding", extra, "extra YQ\n"},
		{"extra data with stray bits", extra, "extra YR==\n"},
		{"extra data twice", extra, extra + extra},
		{"extra data after the index", extra + "index 12\n", "index 12\n" + extra},
		{"no index", "index 12\n", ""},
		{"an empty index", "index 12", "index "},
		{"a leading zero", "index 12", "index 012"},
		{"a sign", "index 12", "index +12"},
		{"a negative index", "index 12", "index -1"},
		{"two blanks", "index 12", "index  12"},
		{"an index at the end of the log", "index 12", "index 40"},
		{"an index beyond 64 bits", "index 12", "index 18446744073709551628"},
		{"a short hash", hash, "YQ==\n"},
		{"a hash of hex digits", hash, strings.Repeat("ab", 32) + "\n"},
		{"a hash with a blank", hash, " " + hash},
		{"too many hashes", hash, strings.Repeat(hash, 60)},
		{"two blank lines", "\n\nexample.com", "\n\n\nexample.com"},
		{"no blank line", "\n\nexample.com", "\nexample.com"},
		{"no signature", text[strings.Index(text, "\n\n— "):], "\n"},
		{"no checkpoint", text[strings.Index(text, "example.com/ledger\n40"):], ""},
		{"a line after the signatures", "FTxA0=\n", "FTxA0=\nmore\n"},
		{"a length beyond the bound", extra, "extra " + strings.Repeat("YWFh", tlog.MaxProofBytes/4) + "\n"},
	} {
		if strings.Count(text, c.old) != 1 {
			t.Fatalf("%s: changes nothing", c.name)
		}
		if got, err := tlog.ParseProof(strings.Replace(text, c.old, c.new, 1)); !errors.Is(err, tlog.ErrMalformed) {
			t.Errorf("%s: %+v, %v", c.name, got, err)
		}
	}
	for n := range text {
		if _, err := tlog.ParseProof(text[:n]); !errors.Is(err, tlog.ErrMalformed) {
			t.Errorf("cut to %d bytes: %v", n, err)
		}
	}
	if _, err := (&tlog.Proof{Checkpoint: "a\n1\n" + base64.StdEncoding.EncodeToString(make([]byte, 32)) + "\n"}).Text(); !errors.Is(err, tlog.ErrMalformed) {
		t.Errorf("an unsigned checkpoint is written: %v", err)
	}
}

func FuzzParseTlogProof(f *testing.F) {
	text := goldenProof(f)
	f.Add(text)
	f.Add(strings.Replace(text, "extra ", "index ", 1))
	f.Add("c2sp.org/tlog-proof@v1\nindex 0\n\no\n1\n")
	f.Fuzz(func(t *testing.T, s string) {
		p, err := tlog.ParseProof(s)
		if err != nil {
			if !errors.Is(err, tlog.ErrMalformed) {
				t.Fatal(err)
			}
			return
		}
		if text, err := p.Text(); err != nil || text != s {
			t.Fatalf("%q is read, but written as %q, %v", s, text, err)
		}
	})
}

// Text does not parse its result, so it must reject by itself what ParseProof would.
func TestProofTextAtItsLimits(t *testing.T) {
	checkpoint := "a\n1\n" + base64.StdEncoding.EncodeToString(make([]byte, 32)) + "\n\n— a " + base64.StdEncoding.EncodeToString(make([]byte, 68)) + "\n"
	for name, tc := range map[string]struct {
		proof   tlog.Proof
		isValid bool
	}{
		"the longest path":     {tlog.Proof{Path: make([]merkle.Hash, 64)}, true},
		"a longer path":        {tlog.Proof{Path: make([]merkle.Hash, 65)}, false},
		"empty extra data":     {tlog.Proof{Extra: []byte{}}, false},
		"too much extra data":  {tlog.Proof{Extra: make([]byte, tlog.MaxProofBytes)}, false},
		"an index beyond size": {tlog.Proof{Index: 1}, false},
	} {
		tc.proof.Checkpoint = checkpoint
		text, err := tc.proof.Text()
		_, parseErr := tlog.ParseProof(text)
		if (err == nil) != tc.isValid || (parseErr == nil) != tc.isValid {
			t.Errorf("%s: Text returns %v, and ParseProof %v", name, err, parseErr)
		}
	}
}
