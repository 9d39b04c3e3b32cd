package httpapi

import (
	"go/parser"
	"go/token"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestStrangerIsOne: the verifier in stranger*_test.go uses nothing of this module.
func TestStrangerIsOne(t *testing.T) {
	for _, name := range []string{"stranger_test.go", "stranger_json_test.go", "stranger_tree_test.go"} {
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, i := range f.Imports {
			if path, _ := strconv.Unquote(i.Path.Value); strings.Contains(path, ".") {
				t.Errorf("%s imports %s", name, path)
			}
		}
	}
}

// TestLatestIsProven: whatever has happened to a ledger, it proves the newest version of each key, or that there is none, to a stranger and
// to the client.
func TestLatestIsProven(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := newLife(t)
		for range 3 {
			x.live(t)
			for _, key := range append(lifeKeys(), "hot", "0", "a/", "none", "\xff\xff\xff") {
				x.checkLatest(t, key)
			}
		}
	})
}

// checkLatest has a proof checked that is as of what is sealed, or of what is written.
func (x *life) checkLatest(t *rapid.T, key string) {
	query := rapid.SampledFrom([]string{"", "?consistency=stale", "?as_of=" + strconv.Itoa(len(x.all))}).Draw(t, "query")
	answer := x.get("/v1/proof/latest/" + inURL(key) + query)
	asOf, seq, ok, live, err := strangerLatest(answer, key, x.key.Verifier())
	if err != nil {
		t.Fatalf("a stranger refuses the proof of %q: %v\n%s", key, err, answer)
	}
	sealed := x.l.Manifest().TreeSize
	want := x.newest(key, uint64(len(x.all)))
	if query == "?consistency=stale" {
		want = x.newest(key, sealed)
	}
	if asOf != sealed || ok != (want != nil) || ok && (seq != want.Seq || live != (want.Op == tlog.OpPut)) {
		t.Fatalf("as of %d of %d, the newest version of %q is %d (%v, %v); want %+v", asOf, sealed, key, seq, ok, live, want)
	}
	l, err := client.CheckLatest(answer, client.LatestClaim{Key: key, Verifiers: []string{x.key.Verifier()}, AsOf: sealed})
	if err != nil {
		t.Fatalf("the client refuses the proof of %q: %v\n%s", key, err, answer)
	}
	if l.AsOf != asOf || (l.Newest != nil) != ok || ok && l.Newest.Seq != seq || l.Live() != live {
		t.Fatalf("a stranger is shown entry %d (%v) as of %d, the client %+v", seq, ok, asOf, l)
	}
}

// TestRangeIsProven: the same of ranges, page by page, while the ledger goes on.
func TestRangeIsProven(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := newLife(t)
		x.live(t)
		for range 3 {
			x.live(t)
			x.checkRange(t)
		}
	})
}

func (x *life) checkRange(t *rapid.T) {
	bounds := rapid.SampledFrom(append(lifeKeys(), "", "0", "b0"))
	start, end := bounds.Draw(t, "start"), bounds.Draw(t, "end")
	if end != "" && end <= start {
		start, end = end, start
	}
	if start == end && end != "" {
		end += "\x00"
	}
	query := "/v1/proof/range?start=" + inURL(start) + "&end=" + inURL(end) + "&limit=" + strconv.Itoa(rapid.IntRange(1, 6).Draw(t, "limit"))
	claim := client.CompleteClaim{Start: start, End: end, Verifiers: []string{x.key.Verifier()}}
	got := map[string]strangerRecord{}
	asOf, next := uint64(0), ""
	for page := 0; page == 0 || next != ""; page++ {
		answer := x.get(query + "&cursor=" + next)
		of, to, newest, cursor, err := strangerRange(answer, claim.Start, end, asOf, x.key.Verifier())
		if err != nil {
			t.Fatalf("a stranger refuses the range from %q to %q: %v\n%s", claim.Start, end, err, answer)
		}
		if page == 0 {
			asOf = of
			for _, key := range lifeKeys() {
				if e := x.newest(key, uint64(len(x.all))); e != nil && key >= start && (end == "" || key < end) && e.Seq >= asOf {
					t.Fatalf("the proof is as of %d, and does not know of entry %d of %q", asOf, e.Seq, key)
				}
			}
		}
		c, err := client.CheckComplete(answer, claim)
		if err != nil {
			t.Fatalf("the client refuses the range from %q to %q: %v\n%s", claim.Start, end, err, answer)
		}
		if len(c.Newest) != len(newest) || c.End != to || c.Next != cursor || c.AsOf != asOf {
			t.Fatalf("a stranger is shown %d keys up to %q as of %d, the client %+v", len(newest), to, asOf, c)
		}
		for i, r := range newest {
			if c.Newest[i].Seq != r.seq {
				t.Fatalf("a stranger is shown entry %d, the client %d", r.seq, c.Newest[i].Seq)
			}
			got[r.key] = r
		}
		claim.Start, claim.AsOf, next = to, asOf, cursor
		if page > 100 {
			t.Fatal("the pages do not end")
		}
		if next != "" && rapid.IntRange(0, 2).Draw(t, "goes on") == 0 {
			x.live(t)
		}
	}
	for _, key := range append(lifeKeys(), "hot") {
		want, r, ok := x.newest(key, asOf), strangerRecord{}, false
		if r, ok = got[key]; key < start || end != "" && key >= end {
			want = nil
		}
		if ok != (want != nil) || ok && r.seq != want.Seq {
			t.Fatalf("from %q to %q as of %d, %q is %+v (%v), want %+v", start, end, asOf, key, r, ok, want)
		}
	}
}
