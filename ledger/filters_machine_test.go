package ledger

import (
	"fmt"
	"path"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/vfs"
)

// drawFilters gives some runs key filters, and some of those a key index.
func (x *machine) drawFilters(t *rapid.T) {
	derived := rapid.SampledFrom([]string{"nothing", "filters", "index", "index"}).Draw(t, "derived")
	if derived == "nothing" {
		return
	}
	x.opts.IsAtFloor = func() bool { return derived == "index" }
	x.opts.ResidentBytes = 1
	x.opts.thresholds = threshold.Lower(map[string]int{"ledger.minFilterEntries": 2, "ledger.minIndexedSegments": 1, "ledger.maxIndexBatch": 2})
}

func (x *machine) stepFilters(t *rapid.T) {
	for range rapid.SampledFrom([]int{20, 1, 3}).Draw(t, "steps") {
		_, _ = x.l.FilterStep() // misplacePage causes errors
		x.l.filters.index.retry = filterRetry{}
	}
}

// misplacePage overwrites the start of a filter, list or shard with that of another.
func (x *machine) misplacePage(t *rapid.T) {
	names, _ := x.mem.List(x.l.dir.filterDir())
	if len(names) == 0 {
		t.Skip("no derived files")
	}
	draw := func(label string) string {
		return path.Join(x.l.dir.filterDir(), rapid.SampledFrom(names).Draw(t, label))
	}
	data, err := vfs.ReadFile(x.mem, draw("from"), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	file, err := x.mem.OpenRW(draw("to"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteAt(data[:min(len(data), 4096)], 0); err != nil {
		t.Fatal(err)
	}
}

// checkSearch compares a search with lookups in every segment that use neither filters nor the key index.
func (x *machine) checkSearch(t *rapid.T) {
	v := x.l.peekView()
	for _, key := range [][]byte{drawKey(t), fmt.Appendf(nil, "a/%03d", rapid.IntRange(0, 599).Draw(t, "bulk key"))} {
		isYielded := make(map[*table]bool)
		search := v.searchKey(key, 0, x.m.size())
		for g := search.next(); g != nil; g = search.next() {
			isYielded[g] = true
		}
		for _, g := range v.tables {
			_, hasKey, err := g.Get(key, x.m.size(), sstable.GetOptions{})
			if err != nil || (hasKey && !isYielded[g]) {
				t.Fatalf("the search for %q skips segment %s: %v", key, g.Info().ID, err)
			}
		}
	}
}
