package audit

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
)

type extract = stateproof.Extract

// selecting returns x as the extract of the given entries.
func (f *memoryFeed) selecting(x extract, seqs ...uint64) extract {
	var leaves []merkle.Hash
	for _, seq := range seqs {
		leaves = append(leaves, f.leafTree[seq])
	}
	x.Count, x.Root = uint64(len(seqs)), merkle.RootOf(leaves)
	return x
}

func (l *testLedger) recordExtracts(extracts ...extract) (seqs []uint64) {
	l.t.Helper()
	for _, x := range extracts {
		seq, err := l.Node.RecordExtract(l.t.Context(), &x, 1)
		testkit.NoError(l.t, err)
		seqs = append(seqs, seq)
	}
	return seqs
}

func changed(x extract, change func(*extract)) extract {
	change(&x)
	return x
}

func requireFalseExtracts(t *testing.T, source string, r *Report, checked int, want []uint64) {
	t.Helper()
	var got []uint64
	for _, f := range r.Findings {
		if f.Kind != KindExtract {
			t.Fatalf("%s: %v", source, &f)
		}
		got = append(got, *f.Seq)
	}
	if r.Extracts != uint64(checked) || !slices.Equal(got, want) {
		t.Errorf("%s: of %d extracts, %v are false; want %d and %v", source, r.Extracts, got, checked, want)
	}
}

// sampleExtracts writes documents, and returns true and false extracts of them.
func (l *testLedger) sampleExtracts() (honest, forged []extract) {
	old := l.Put("d/a/1", []byte(`{"tags":"m"}`))
	wide := l.Put("d/a/2", []byte(`{"tags":["a","z"]}`))
	l.Put("large", l.Noise(100<<10))
	l.Fill(300)
	l.Seal()
	l.addIndex("tags")
	other := l.Put("d/b/1", []byte(`{"tags":"b"}`))
	l.Put("d/b/text", []byte("uncovered"))
	text := l.Put("d/a/text", []byte("uncovered"))
	gone := l.Put("d/a/3", []byte(`{"tags":"c"}`))
	l.Seal()
	current := l.Put("d/a/1", []byte(`{"tags":"n"}`))
	tombstone := l.Delete("d/a/3")
	size := l.Put("d/a/2", []byte(`{"tags":"late"}`))
	d := l.Node.Ledger().Indexes().Find("by-tags").Definition
	testkit.NoError(l.t, l.Node.DropIndex(l.t.Context(), "", d.Name))
	f, scope := l.feed(nil), stateproof.Scope{"d/a/", "none/"}
	until := f.entries[size].Time
	page, err := d.Span(index.Query{From: "m"})
	testkit.NoError(l.t, err)

	versions := f.selecting(extract{Kind: stateproof.ExtractVersions, Scope: scope, Size: size, Until: until},
		current, old, wide, tombstone, gone, text)
	query := f.selecting(extract{Kind: stateproof.ExtractQuery, Scope: scope, Size: size, Until: until, Index: d.Name,
		Definition: sha256.Sum256(d.Encode(true)), Supplement: 1, Uncovered: 1, Exact: true}, wide, current)
	honest = []extract{
		versions, query,
		f.selecting(extract{Kind: stateproof.ExtractVersions}),
		f.selecting(changed(versions, func(x *extract) { x.First, x.Size, x.Until = wide, wide+2, 0 }), wide),
		f.selecting(changed(versions, func(x *extract) { x.Scope, x.First = nil, gone }), current, tombstone, gone),
		f.selecting(changed(query, func(x *extract) { x.Scope, x.Uncovered = nil, 2 }), wide, other, current),
		f.selecting(changed(query, func(x *extract) { x.History = true }), wide, gone, old, current),
		f.selecting(changed(query, func(x *extract) { x.History, x.Reverse = true, true }), wide, current, old, gone),
		f.selecting(changed(query, func(x *extract) { x.Start, x.Uncovered = page.Start, 0 }), current, wide),
		f.selecting(changed(query, func(x *extract) { x.End = page.Start }), wide),
		f.selecting(changed(query, func(x *extract) { x.Eq = []string{"n"} }), current),
		f.selecting(changed(query, func(x *extract) { x.Size, x.Until, x.Uncovered = wide+1, 0, 0 }), wide, old),
		changed(query, func(x *extract) { x.Supplement, x.Uncovered, x.Exact = 0, 0, false }),
	}
	return honest, []extract{
		f.selecting(versions, old, wide, tombstone, gone, text),
		f.selecting(versions, old, current, wide, tombstone, gone, text),
		changed(versions, func(x *extract) { x.Count-- }),
		changed(versions, func(x *extract) { x.Until++ }),
		f.selecting(query, wide),
		f.selecting(query, wide, old),
		f.selecting(query, current, wide),
		changed(query, func(x *extract) { x.Definition = sha256.Sum256(d.Encode(false)) }),
		changed(query, func(x *extract) { x.Index = "other" }),
		changed(query, func(x *extract) { x.Supplement, x.Uncovered = 2, 0 }),
		changed(query, func(x *extract) { x.Uncovered = 0 }),
		changed(query, func(x *extract) { x.OnlyErased = true }),
		changed(query, func(x *extract) { x.Uncovered, x.Exact = 2, false }),
		changed(query, func(x *extract) { x.Eq = []string{"a", "b"} }),
		f.selecting(changed(query, func(x *extract) { x.Size = uint64(len(f.entries)) }), size, current), // after the drop
	}
}

// withEachThreshold runs a test on both sides of the audit's thresholds.
func withEachThreshold(t *testing.T, test func(*testing.T, Options)) {
	t.Run("default", func(t *testing.T) { test(t, Options{}) })
	t.Run("low", func(t *testing.T) { test(t, Options{Thresholds: LowThresholds()}) })
	// Large tables that exceed the cache are those of a ledger with hundreds of thousands of entries.
	t.Run("small cache", func(t *testing.T) { test(t, Options{Thresholds: Thresholds{CacheBytes: LowThresholds().CacheBytes}}) })
}

func TestExtractRecords(t *testing.T) { withEachThreshold(t, testExtractRecords) }

func testExtractRecords(t *testing.T, o Options) {
	l := newLedger(t)
	honest, forged := l.sampleExtracts()
	l.recordExtracts(honest...)
	l.publish()
	r, archiveState := l.audit(nil, o)
	requireFalseExtracts(t, "honest archive", r, len(honest), nil)
	feed := l.feed(nil)
	follower := feed.auditor(nil, o)
	requireFalseExtracts(t, "honest server", feed.runAudit(follower), len(honest), nil)

	want, all := l.recordExtracts(forged...), len(honest)+len(forged)
	l.publish()
	feed = l.feed(nil)
	requireFalseExtracts(t, "server", feed.runAudit(feed.auditor(nil, o)), all, want)
	requireFalseExtracts(t, "server without values", feed.runAudit(feed.auditor(nil, Options{NoValues: true, Thresholds: o.Thresholds})), 4+4, want[:4])
	requireFalseExtracts(t, "resumed server", feed.runAudit(feed.auditor(follower.State(), o)), len(forged), want)
	for _, checked := range []int{len(forged), 0} { // a finding persists
		requireFalseExtracts(t, "followed server", feed.runAudit(follower), checked, want)
		r, archiveState = l.audit(archiveState, o)
		requireFalseExtracts(t, "resumed archive", r, checked, want)
	}
	d, err := OpenDirectory(l.directory(slices.Max(want)+1), "d")
	testkit.NoError(t, err)
	defer d.Close()
	r, _ = auditCopy(t, nil, Options{Keys: []string{l.key.Verifier()}, Thresholds: o.Thresholds}, d)
	requireFalseExtracts(t, "directory", r, all, want)
}

func TestPeriodExtracts(t *testing.T) { withEachThreshold(t, testPeriodExtracts) }

func testPeriodExtracts(t *testing.T, o Options) {
	l := newLedger(t)
	early, old, gone := l.Put("a/0", nil), l.Put("a/1", nil), l.Put("a/2", nil)
	l.Put("b", nil)
	current, tombstone, size := l.Put("a/1", nil), l.Delete("a/2"), l.Put("a/3", nil)
	tick := func(e *sstable.Entry) { e.Time = int64(e.Seq) }
	f := l.feed(tick)
	x := f.selecting(extract{Kind: stateproof.ExtractPeriod, Span: stateproof.PrefixSpan("a/"), First: old, Size: size,
		Since: int64(old), Until: int64(size)}, current)
	honest := l.recordExtracts(x,
		changed(x, func(x *extract) { x.First, x.Size = 0, size+1 }),
		f.selecting(changed(x, func(x *extract) { x.First, x.Since = 0, math.MinInt64 }), early, current),
		f.selecting(changed(x, func(x *extract) { x.History = true }), current, old, tombstone, gone),
		f.selecting(changed(x, func(x *extract) { x.Until = int64(current) }), old, gone))
	want := l.recordExtracts(f.selecting(x, current, gone), f.selecting(x, old),
		changed(x, func(x *extract) { x.Since-- }), changed(x, func(x *extract) { x.Until++ }))
	f = l.feed(tick)
	requireFalseExtracts(t, "server", f.runAudit(f.auditor(nil, o)), len(honest)+len(want), want)
}

func TestExtractsNeedTheAuditedEntries(t *testing.T) {
	l := newLedger(t)
	l.Fill(10)
	hidden := l.Put("a/1", nil)
	feed := l.feed(nil)
	a := feed.auditor(nil, Options{})
	if requireClean(t, feed.runAudit(a)); feed.read != len(feed.entries) {
		t.Fatalf("read %d of %d entries without extracts", feed.read, len(feed.entries))
	}
	want := l.recordExtracts(feed.selecting(extract{Kind: stateproof.ExtractVersions, Scope: []string{"a/"}, Size: hidden + 1}))
	feed = l.feed(nil)
	a, feed.failAt = feed.auditor(a.State(), Options{}), hidden // without the catalog
	if _, err := a.Feed(t.Context(), feed); !errors.Is(err, errBroken) {
		t.Fatalf("the interrupted audit returned %v", err)
	}
	state, err := DecodeState(a.State().Encode())
	testkit.NoError(t, err)
	a = feed.auditor(state, Options{})
	feed.failAt, feed.modify = 0, func(e sstable.Entry) sstable.Entry {
		if e.Seq == hidden {
			e.Key = []byte("b/1")
		}
		return e
	}
	if r := feed.runAudit(a); len(r.Findings) != 1 || r.Findings[0].Kind != KindEntry {
		t.Fatalf("a source that hides the entry has the findings %v", r.Findings)
	}
	feed.modify = nil
	requireFalseExtracts(t, "resumed server", feed.runAudit(a), 1, want)
}

func TestExtractsShareTheirReads(t *testing.T) {
	const steps = 32
	l := newLedger(t)
	l.Fill(2000)
	feed, read := l.feed(nil), 0
	a := feed.auditor(nil, Options{})
	for i := range steps {
		x := feed.selecting(extract{Kind: stateproof.ExtractVersions, Scope: []string{fmt.Sprint("tenant", i)}, Size: 2000})
		l.recordExtracts(x, x)
		feed = l.feed(nil)
		requireFalseExtracts(t, "server", feed.runAudit(a), 2, nil)
		read += feed.read
	}
	if tables := len(a.catalog.tables); read != len(feed.entries) || tables > steps/4 {
		t.Errorf("read %d entries of %d into %d tables", read, len(feed.entries), tables)
	}
}
