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

// TestReferenceVerifierIsIndependent checks that refverifier*_test.go imports nothing from this
// module.
func TestReferenceVerifierIsIndependent(t *testing.T) {
	for _, name := range []string{"refverifier_test.go", "refverifier_json_test.go", "refverifier_tree_test.go"} {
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

// TestLatestIsProven checks that after any sequence of operations, the ledger proves the newest
// version or the absence of each key to both the reference verifier and the client.
func TestLatestIsProven(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := newLedgerFixture(t)
		x.recordsTrees = rapid.Bool().Draw(t, "trees")
		for range 3 {
			x.runRandomOps(t)
			for _, key := range append(fixtureKeys(), "hot", "0", "a/", "none", "\xff\xff\xff") {
				x.checkLatest(t, key)
			}
		}
	})
}

// checkLatest verifies a proof that covers either the sorted entries or all entries.
func (x *ledgerFixture) checkLatest(t *rapid.T, key string) {
	query := rapid.SampledFrom([]string{"", "?consistency=stale", "?as_of=" + strconv.Itoa(len(x.all))}).Draw(t, "query")
	response := x.get("/v1/proof/latest/" + escapeAll(key) + query)
	asOf, seq, ok, live, err := refLatest(response, key, x.key.Verifier())
	if err != nil {
		t.Fatalf("the reference verifier rejected the proof of %q: %v\n%s", key, err, response)
	}
	sealed := x.l.ProofCoverage().Sorted
	want := x.newestVersion(key, uint64(len(x.all)))
	if query == "?consistency=stale" {
		want = x.newestVersion(key, sealed)
	}
	if asOf != sealed || ok != (want != nil) || ok && (seq != want.Seq || live != (want.Op == tlog.OpPut)) {
		t.Fatalf("as of %d of %d, the newest version of %q is %d (%v, %v); want %+v", asOf, sealed, key, seq, ok, live, want)
	}
	l, err := client.CheckLatest(response, client.LatestClaim{Key: key, Verifiers: []string{x.key.Verifier()}, AsOf: sealed})
	if err != nil {
		t.Fatalf("the client rejected the proof of %q: %v\n%s", key, err, response)
	}
	if l.AsOf != asOf || (l.Newest != nil) != ok || ok && l.Newest.Seq != seq || l.Live() != live {
		t.Fatalf("the reference verifier got entry %d (%v) as of %d, the client %+v", seq, ok, asOf, l)
	}
}

// TestRangeIsProven is like TestLatestIsProven for ranges, read page by page while writes continue.
func TestRangeIsProven(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := newLedgerFixture(t)
		x.recordsTrees = rapid.Bool().Draw(t, "trees")
		x.runRandomOps(t)
		for range 3 {
			x.runRandomOps(t)
			x.checkRange(t)
		}
	})
}

func (x *ledgerFixture) checkRange(t *rapid.T) {
	bounds := rapid.SampledFrom(append(fixtureKeys(), "", "0", "b0"))
	start, end := bounds.Draw(t, "start"), bounds.Draw(t, "end")
	if end != "" && end <= start {
		start, end = end, start
	}
	if start == end && end != "" {
		end += "\x00"
	}
	query := "/v1/proof/range?start=" + escapeAll(start) + "&end=" + escapeAll(end) + "&limit=" + strconv.Itoa(rapid.IntRange(1, 6).Draw(t, "limit"))
	claim := client.CompleteClaim{Start: start, End: end, Verifiers: []string{x.key.Verifier()}}
	got := map[string]refRecord{}
	asOf, next := uint64(0), ""
	for page := 0; page == 0 || next != ""; page++ {
		response := x.get(query + "&cursor=" + next + rapid.SampledFrom([]string{"", "&compact=1"}).Draw(t, "form"))
		of, to, newest, cursor, err := refRange(response, claim.Start, end, asOf, x.key.Verifier())
		if err != nil {
			t.Fatalf("the reference verifier rejected the range from %q to %q: %v\n%s", claim.Start, end, err, response)
		}
		if page == 0 {
			asOf = of
			for _, key := range fixtureKeys() {
				if e := x.newestVersion(key, uint64(len(x.all))); e != nil && key >= start && (end == "" || key < end) && e.Seq >= asOf {
					t.Fatalf("the proof is as of %d and omits entry %d of %q", asOf, e.Seq, key)
				}
			}
		}
		c, err := client.CheckComplete(response, claim)
		if err != nil {
			t.Fatalf("the client rejected the range from %q to %q: %v\n%s", claim.Start, end, err, response)
		}
		if len(c.Newest) != len(newest) || c.End != to || c.Next != cursor || c.AsOf != asOf {
			t.Fatalf("the reference verifier got %d keys up to %q as of %d, the client %+v", len(newest), to, asOf, c)
		}
		for i, r := range newest {
			if c.Newest[i].Seq != r.seq {
				t.Fatalf("the reference verifier got entry %d, the client %d", r.seq, c.Newest[i].Seq)
			}
			got[r.key] = r
		}
		claim.Start, claim.AsOf, next = to, asOf, cursor
		if page > 100 {
			t.Fatal("the pages do not end")
		}
		if next != "" && rapid.IntRange(0, 2).Draw(t, "write more") == 0 {
			x.runRandomOps(t)
		}
	}
	for _, key := range append(fixtureKeys(), "hot") {
		want, r, ok := x.newestVersion(key, asOf), refRecord{}, false
		if r, ok = got[key]; key < start || end != "" && key >= end {
			want = nil
		}
		if ok != (want != nil) || ok && r.seq != want.Seq {
			t.Fatalf("from %q to %q as of %d, %q is %+v (%v), want %+v", start, end, asOf, key, r, ok, want)
		}
	}
}
