package sstable

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
)

// A pagedFixture is a segment with two pages of the upper tree and five of the batch map.
type pagedFixture struct {
	entries []Entry // in both seq order and key order
	file    []byte
}

func newPagedFixture(t *testing.T) *pagedFixture {
	const first = 77
	x := &pagedFixture{entries: make([]Entry, merkle.PageLeaves+600)}
	for i := range x.entries {
		x.entries[i] = put(fmt.Sprintf("%06d", i), nil)
	}
	// Batches end at a page's end, start at a page's start, and cover a whole page.
	const n = batchPageEntries
	for _, span := range [][2]uint64{{5, 8}, {n - 3, n}, {n, n + 2}, {n + 2, n + 70}, {2*n - 1, 3*n + 1}, {4*n + 590, 4*n + 600}} {
		for i := span[0]; i < span[1]; i++ {
			x.entries[i].Batch = Batch{first + span[0], span[1] - span[0]}
		}
	}
	x.file, _ = newModel(first, x.entries).build(t, WriterOptions{})
	return x
}

func TestPagedSections(t *testing.T) {
	x := newPagedFixture(t)
	t.Run("budget", x.testBudget)
	t.Run("corruption", x.testCorruption)
	t.Run("merge", x.testMerge)
}

func (x *pagedFixture) checkReads(t *testing.T, table *Table) {
	t.Helper()
	leaves := make([]merkle.Hash, len(x.entries))
	if err := table.Leaves(x.entries[0].Seq, leaves); err != nil {
		t.Fatal(err)
	}
	for _, e := range x.entries {
		if got, err := table.findBatch(e.Seq); err != nil || got != e.Batch {
			t.Fatalf("entry %d is in batch %+v, want %+v: %v", e.Seq, got, e.Batch, err)
		}
	}
	size := uint64(len(leaves))
	model := merkle.UpperOf(leaves).Nodes(func(tile uint64) ([]merkle.Hash, error) { return leaves[tile*merkle.TileWidth:], nil })
	for _, ordinal := range []uint64{0, merkle.PageLeaves - 1, merkle.PageLeaves, size - 1} {
		want, _ := merkle.InclusionProof(ordinal, size, model)
		if got, err := table.Inclusion(ordinal); err != nil || !slices.Equal(got, want) {
			t.Fatalf("wrong proof of ordinal %d: %v", ordinal, err)
		}
	}
}

func (x *pagedFixture) testBudget(t *testing.T) {
	whole := open(t, x.file, Options{})
	batches, tree := int64(whole.batches.held.bytes), int64(whole.upper.held.bytes)
	for maxBytes, want := range map[int64][2]bool{batches + tree: {true, true}, batches + tree - 1: {true, false}, 0: {}} {
		opts := Options{Budget: NewResidentBudget(maxBytes), Cache: NewBlockCache(0), ResidentBytes: -1}
		table := open(t, x.file, opts)
		open(t, x.file, opts).ReleaseResident() // displaces the table's pages for a moment
		x.checkReads(t, table)
		if got := [2]bool{table.batches.held.get(0) != nil, table.upper.held.get(0) != nil}; got != want {
			t.Errorf("budget %d: the batches and the tree are resident: %v, want %v", maxBytes, got, want)
		}
		table.ReleaseResident()
		if got := opts.Budget.Stats(); got.Bytes+got.OverflowBytes != 0 {
			t.Errorf("after the release: %+v", got)
		}
	}
}

func (x *pagedFixture) testCorruption(t *testing.T) {
	file := bytes.Clone(x.file)
	table := open(t, file, Options{Budget: NewResidentBudget(0)})
	file[table.upper.stored.Offset(0)+5000] ^= 1
	if _, err := table.Inclusion(0); !isCorrupt(err) {
		t.Errorf("a corrupt page of the tree gives %v", err)
	}
	if _, err := table.Inclusion(merkle.PageLeaves); err != nil {
		t.Errorf("the next page gives %v", err)
	}
	for _, at := range []uint64{table.batches.members.Offset(0), table.batches.continues.Offset(0)} {
		file[at] ^= 1 << 6
		if _, _, err := table.Get(x.entries[6].Key, math.MaxUint64, GetOptions{}); !isCorrupt(err) {
			t.Errorf("a corrupt page of the batches gives %v", err)
		}
		if _, found, err := table.Get(x.entries[6].Key, math.MaxUint64, GetOptions{LeaveBatch: true}); !found {
			t.Errorf("a lookup without the batch gives %v", err)
		}
		file[at] ^= 1 << 6
	}
}

// A merge reads each page of the batches once, even without a cache.
func (x *pagedFixture) testMerge(t *testing.T) {
	countReads := func(budget int64) int {
		src := &countingSource{BytesSource: segfile.NewBytesSource("test.seg", x.file)}
		table, err := Open(src, Options{Budget: NewResidentBudget(budget), ResidentBytes: -1})
		if err != nil {
			t.Fatal(err)
		}
		m := NewMerger([]*Table{table}, func(id string) string { return id })
		for _, e := range x.entries {
			if !m.Next() || m.Source().Entry().Batch != e.Batch {
				t.Fatalf("entry %d has lost its batch: %v", e.Seq, m.Err())
			}
		}
		return src.reads
	}
	if extra := countReads(0) - countReads(1<<20); extra != 8 {
		t.Errorf("paging takes %d reads, want two for each of four pages", extra)
	}
}
