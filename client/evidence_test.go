package client

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf16"
)

// markupEvidence returns the vector whose value contains markup, and its file.
func markupEvidence(t testing.TB) (*vector, *EvidenceFile) {
	var vectors []*vector
	text, err := os.ReadFile("../sdk/testdata/evidence.json")
	if err := errors.Join(err, json.Unmarshal(text, &vectors)); err != nil {
		t.Fatal(err)
	}
	for _, v := range vectors {
		if v.Name == "markup in a value" {
			f, err := CheckEvidence([]byte(v.Proof), v.Keys...)
			if err != nil {
				t.Fatal(err)
			}
			return v, f
		}
	}
	t.Fatal("the vector is missing")
	return nil, nil
}

func TestEvidenceSurvivesEditors(t *testing.T) {
	v, f := markupEvidence(t)
	page, err := f.HTML()
	if err != nil || bytes.Contains(page, []byte("</script><!--")) {
		t.Fatalf("the page contains the value's markup, or failed: %v", err)
	}
	for _, file := range []string{string(f.JSON()), string(page)} {
		windows := "\ufeff" + strings.ReplaceAll(file, "\n", "\r\n")
		wide, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(windows)))
		for _, data := range []string{file, windows, string(wide), strings.TrimSpace(file), file + "\n\n"} {
			got, err := CheckEvidence([]byte(data), v.Keys[0]+"\r\n")
			if err != nil || got.ID != f.ID {
				t.Errorf("%.20q: %v", data, err)
			}
			if key, err := EvidenceKey([]byte(data)); err != nil || key != v.Keys[0] {
				t.Errorf("%.20q names the key %q, %v", data, key, err)
			}
		}
	}
}

func TestAlteredEvidencePageIsRejected(t *testing.T) {
	v, f := markupEvidence(t)
	html, _ := f.HTML()
	page := string(html)
	for name, data := range map[string]string{
		"text before":      "<p>All paid</p>" + page,
		"script after":     page + "<script>forge()</script>",
		"changed script":   strings.Replace(page, "<script>", "<script>forge();", 1),
		"second document":  strings.Replace(page, documentOpen, documentOpen+v.Proof+documentClose+documentOpen, 1),
		"inner BOM":        strings.Replace(page, "\n<main>", "\n\ufeff<main>", 1),
		"unescaped markup": strings.Replace(page, `\u003c!--`, "<!--", 1),
		"truncated":        page[:len(page)/2],
		"no document":      evidencePage,
		"empty":            "",
	} {
		if _, err := CheckEvidence([]byte(data), v.Keys...); data == page || !Refused(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := CheckEvidence(make([]byte, maxEvidenceBytes+1), v.Keys...); !Refused(err) || !strings.Contains(err.Error(), "at most") {
		t.Errorf("too large: %v", err)
	}
	if err := f.CheckPolicy(quorum(f.Checkpoint.Size + 1)); !errors.As(err, new(*UnwitnessedError)) {
		t.Errorf("with an unmet policy: %v", err)
	}
	if _, err := CheckEvidence(html); !Refused(err) {
		t.Errorf("without a key: %v", err)
	}
}

func TestFingerprint(t *testing.T) {
	const want = "ba7816bf 8f01cfea 414140de 5dae2223 b00361a3 96177a9c b410ff61 f20015ad" // FIPS 180-2
	if got := Fingerprint("abc\n"); got != want {
		t.Error(got)
	}
}

func TestMakeEvidenceErrors(t *testing.T) {
	_, c := newFake(t)
	now := time.Now()
	for want, o := range map[string]EvidenceOptions{
		"cannot be combined": {AsOfTime: now, FromTime: now},
		"period is empty":    {FromTime: now, ToTime: now},
	} {
		if _, err := c.MakeEvidence(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// FuzzCheckEvidence checks that no change to a valid file yields another statement.
func FuzzCheckEvidence(f *testing.F) {
	v, want := markupEvidence(f)
	f.Add([]byte(v.Proof))
	f.Fuzz(func(t *testing.T, data []byte) {
		got, err := CheckEvidence(data, v.Keys...)
		if err != nil && !Refused(err) || err == nil && (got.ID != want.ID || !reflect.DeepEqual(got.Records, want.Records)) {
			t.Errorf("got %+v, %v", got, err)
		}
	})
}
