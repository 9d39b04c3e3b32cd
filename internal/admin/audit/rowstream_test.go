package audit

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// putForeign writes documents of the tenants on both sides of d/m/. Their values are all the same, all
// different, or not covered.
func (l *testLedger) putForeign(first, count int) {
	var ops []ledger.WriteOp
	for i := first; i < first+count; i++ {
		value := []string{`{"tags":"open"}`, fmt.Sprintf(`{"tags":"n%d"}`, i), "uncovered"}[i%3]
		ops = append(ops, ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "d/%c/%d", "az"[i%2], i), Value: []byte(value)})
	}
	for batch := range slices.Chunk(ops, 1000) {
		l.Write(batch...)
	}
}

// tenantQueries writes the documents of the tenant d/m/ after some of other tenants. It returns true
// extracts of the tenant's queries, and one that omits a result.
func (l *testLedger) tenantQueries(foreign int) (honest []extract, forged extract) {
	l.addIndex("tags")
	l.putForeign(0, foreign)
	open := l.Put("d/m/1", []byte(`{"tags":"open"}`))
	first := l.Put("d/m/2", []byte(`{"tags":"n1"}`))
	l.Put("d/m/3", []byte("uncovered"))
	l.Put("d/m/"+strings.Repeat("x", tlog.MaxKeyBytes-4), []byte("uncovered, and its row has no key"))
	l.Put("d/z/"+strings.Repeat("x", tlog.MaxKeyBytes-4), []byte("uncovered, and its row has no key"))
	last := l.Put("d/m/4", []byte(`{"tags":"zzz"}`))
	f, d := l.feed(nil), l.Node.Ledger().Indexes().Find("by-tags")
	all := extract{Kind: stateproof.ExtractQuery, Scope: stateproof.Scope{"d/m/", "none/"}, Size: last + 1, Index: d.Name,
		Definition: sha256.Sum256(d.Encode(true)), Supplement: 1, Uncovered: 2, Exact: true}
	return []extract{
		f.selecting(all, first, open, last),
		f.selecting(changed(all, func(x *extract) { x.Eq = []string{"open"} }), open),
		f.selecting(changed(all, func(x *extract) { x.From, x.To, x.Reverse = "n", "p", true }), open, first),
		f.selecting(changed(all, func(x *extract) { x.From = "n2" }), open, last),
	}, f.selecting(all, first, open)
}

func TestQueriesAmongOtherTenants(t *testing.T) { withEachThreshold(t, testQueriesAmongOtherTenants) }

func testQueriesAmongOtherTenants(t *testing.T, o Options) {
	l := newLedger(t)
	honest, forged := l.tenantQueries(900)
	o.Catalog = t.TempDir()
	var state *State
	var want []uint64
	step := func(name string) {
		t.Helper()
		want = append(want, l.recordExtracts(forged)...)
		l.recordExtracts(honest...)
		requireFalseExtracts(t, name, l.feed(nil).resume(&state, o), len(honest)+1, want)
	}
	step("new directories")
	step("stored directories")

	tables, _ := filepath.Glob(filepath.Join(o.Catalog, "*"+rowsSuffix, "*"))
	if len(tables) == 0 {
		t.Fatal("the queries used no row directory")
	}
	for _, path := range tables {
		table, err := os.ReadFile(path)
		testkit.NoError(t, err)
		table[len(table)/10]++
		testkit.NoError(t, os.WriteFile(path, table, 0o600))
	}
	l.recordExtracts(honest...)
	if r := l.feed(nil).resume(&state, o); len(r.Findings) != len(want) {
		t.Errorf("corrupt directories: %v", r.Findings)
	}

	testkit.NoError(t, os.Mkdir(filepath.Join(o.Catalog, "other"+tableSuffix+rowsSuffix), 0o700))
	l.putForeign(900, 900)
	step("merged tables")
	directories, _ := filepath.Glob(filepath.Join(o.Catalog, "*"+rowsSuffix))
	for _, path := range directories {
		if _, err := os.Stat(strings.TrimSuffix(path, rowsSuffix)); err != nil {
			t.Errorf("a row directory has outlived its table: %v", err)
		}
	}
}

// TestRowDirectoryIsMergedDuringAQuery merges the directory's tables while a stream reads one of them, as
// another stream of the same query does when it adds the rows of a supplement.
func TestRowDirectoryIsMergedDuringAQuery(t *testing.T) {
	l := newLedger(t)
	l.addIndex("tags")
	l.putForeign(0, 3000)
	f, d := l.feed(nil), l.Node.Ledger().Indexes().Find("by-tags").Definition
	a := f.auditor(nil, Options{Thresholds: Thresholds{CacheBytes: -1}})
	requireClean(t, f.runAudit(a))
	table := a.catalog.tables[0]
	directory := table.rowDirectory
	directory.thresholds.UnsortedBytes = 200 << 10
	testkit.NoError(t, table.loadRowDirectory(t.Context(), d, d.Rows()))

	s := &rowStream{ctx: t.Context(), table: table, definition: d, span: rowSpan{d.Rows(), d.Rows()},
		scope: stateproof.Scope{"d/a/"}, size: table.last + 1, usesDirectory: true}
	rows := 0
	testkit.NoError(t, visitMerged(t.Context(), []stream{s}, func(*item) (bool, error) {
		rows++
		return true, table.loadRowDirectory(t.Context(), d, index.Supplement{Exists: true}.Place(d.ID, d.Rows()))
	}))
	if rows != 1000 || len(directory.tables) != 1 {
		t.Errorf("read %d rows from %d tables, want 1,000 from one", rows, len(directory.tables))
	}
}

func TestQueryCostIgnoresOtherTenants(t *testing.T) {
	blocksRead := func(foreign int) uint64 {
		l := newLedger(t)
		honest, _ := l.tenantQueries(foreign)
		l.recordExtracts(honest...)
		f := l.feed(nil)
		a := f.auditor(nil, Options{})
		requireClean(t, f.runAudit(a))

		l.recordExtracts(honest...)
		before := a.catalog.cache.Stats()
		requireFalseExtracts(t, "server", l.feed(nil).runAudit(a), len(honest), nil)
		after := a.catalog.cache.Stats()
		return after.Hits + after.Misses - before.Hits - before.Misses
	}
	if few, many := blocksRead(2000), blocksRead(20_000); many > few+few/4 {
		t.Errorf("the queries read %d blocks of the catalog, and %d with ten times as many rows of other tenants", few, many)
	}
}
