package sstable

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/segfile"
)

const residentTestKeys = 40

// equalSegments returns consecutive segments with several partitions, and the claim of each.
func equalSegments(t *testing.T, count int) (files [][]byte, claimBytes int64) {
	for n := range count {
		var entries []Entry
		for i := range residentTestKeys {
			entries = append(entries, put(fmt.Sprint(i), nil))
		}
		file, _ := newModel(uint64(n*residentTestKeys), entries).build(t, WriterOptions{BlockBytes: 1, PartitionBlocks: 10})
		files = append(files, file)
	}
	return files, int64(open(t, files[0], Options{}).parts.bytes)
}

func readEveryKey(t *testing.T, table *Table) {
	for i := range residentTestKeys {
		if _, found, err := table.Get(fmt.Append(nil, i), math.MaxUint64, GetOptions{}); !found || err != nil {
			t.Errorf("key %d: found %t, %v", i, found, err)
		}
	}
}

func loadedPartitionBytes(table *Table) (sum int64) {
	for n := range table.top.parts {
		if p := table.parts.get(n); p != nil {
			sum += int64(p.memory)
		}
	}
	return sum
}

// Tables open and close in any order.
func TestBudgetKeepsNewestSegmentsResident(t *testing.T) {
	files, each := equalSegments(t, 6)
	rapid.Check(t, func(rt *rapid.T) {
		maxBytes := each*rapid.Int64Range(0, 6).Draw(rt, "tables") - rapid.Int64Range(0, 1).Draw(rt, "missing bytes")
		budget := NewResidentBudget(maxBytes)
		tables := make([]*Table, len(files))
		for _, n := range rapid.SliceOfN(rapid.IntRange(0, len(files)-1), 5, 15).Draw(rt, "toggled") {
			if tables[n] == nil {
				tables[n] = open(t, files[n], Options{Budget: budget})
			} else {
				tables[n].ReleaseResident()
				tables[n] = nil
			}
			var claimed, granted int64
			for i, table := range slices.Backward(tables) {
				if table == nil {
					continue
				}
				readEveryKey(t, table)
				claimed += each
				fits := claimed <= maxBytes
				if fits {
					granted += each
				}
				if loaded := loadedPartitionBytes(table); fits != (loaded > 0) || loaded > each {
					rt.Fatalf("table %d holds %d bytes for a claim of %d; it fits: %t", i, loaded, each, fits)
				}
			}
			if s := budget.Stats(); s.Bytes != uint64(granted) || s.OverflowBytes != uint64(claimed-granted) {
				rt.Fatalf("got %+v, want %d of %d bytes granted", s, granted, claimed)
			}
		}
	})
}

func TestDisplacementDuringReads(t *testing.T) {
	files, each := equalSegments(t, 2)
	opts := Options{Budget: NewResidentBudget(each), Cache: NewBlockCache(0)}
	old := open(t, files[0], opts)
	wrapped, err := old.Through(func(src segfile.Source) segfile.Source { return src })
	if err != nil {
		t.Fatal(err)
	}
	var readers sync.WaitGroup
	for _, table := range []*Table{old, wrapped} {
		readers.Go(func() {
			for range 200 {
				readEveryKey(t, table)
			}
		})
	}
	for range 200 {
		open(t, files[1], opts).ReleaseResident()
	}
	open(t, files[1], opts)
	readers.Wait()
	if n := loadedPartitionBytes(old) + loadedPartitionBytes(wrapped); n > 0 {
		t.Errorf("the displaced table still holds %d bytes", n)
	}
}

func TestFailedOpenReturnsBudget(t *testing.T) {
	files, each := equalSegments(t, 1)
	corrupt := bytes.Clone(files[0])
	corrupt[open(t, files[0], Options{}).top.parts[1].index.Offset+20] ^= 1
	budget := NewResidentBudget(each)
	_, err := Open(segfile.NewBytesSource("test.seg", corrupt), Options{Budget: budget})
	if !isCorrupt(err) || budget.Stats().Bytes != 0 {
		t.Errorf("got %v and %+v", err, budget.Stats())
	}
}

func TestBudgetCoversRetainedKeys(t *testing.T) {
	keys := keysOf(0, 600)
	file := retainedSegment(t, 0, 600, 1, SortRetainedKeys(keys))
	need := int(open(t, file, Options{}).retained.index.bytes)
	for maxBytes, want := range map[int]int{need: need, need - 1: 0} {
		budget := NewResidentBudget(int64(maxBytes))
		table := open(t, file, Options{Budget: budget, Cache: NewBlockCache(0)})
		beforeLookups := budget.Stats()
		findAll := func() {
			for _, k := range keys {
				if got, err := table.FindRetainedKey(&k.Key, 1); got == nil || *got != k {
					t.Fatalf("budget %d: got %+v, %v for %+v", maxBytes, got, err, k)
				}
			}
		}
		findAll()
		if got := table.RetainedIndexBytes(); got != want {
			t.Errorf("budget %d: %d bytes are resident, want %d", maxBytes, got, want)
		}
		table.ReleaseExpiredKeys(30)
		if got := budget.Stats(); got != beforeLookups {
			t.Errorf("after the expiry: got %+v, want %+v", got, beforeLookups)
		}
		table.ReleaseResident()
		findAll()
		if got := budget.Stats(); got.Bytes+got.OverflowBytes != 0 {
			t.Errorf("a released table has claimed memory: %+v", got)
		}
	}
}

func TestNonresidentFencesSpanTiles(t *testing.T) {
	const count = (fenceTileWidth + 20) * retainedTileWidth
	keys := make([]RetainedKey, count)
	for i := range keys {
		digest := Digest{1: byte(i >> 16), 2: byte(i >> 8), 3: byte(i)}
		keys[i] = RetainedKey{Key: digest, Count: 1, Time: 1, Expires: 10}
	}
	file := retainedSegment(t, 0, count/2, 1, SortRetainedKeys(keys))
	table := open(t, file, Options{Budget: NewResidentBudget(0), Cache: NewBlockCache(0)})
	for _, k := range keys[count-40*retainedTileWidth:] {
		if got, err := table.FindRetainedKey(&k.Key, 1); got == nil || *got != k {
			t.Fatalf("got %+v, %v for %+v", got, err, k)
		}
	}
}

func TestBudgetCoversSubjectFences(t *testing.T) {
	entries, want := subjectEntries(0, 1000)
	file, _ := newModel(0, entries).build(t, WriterOptions{IndexSubjects: true})
	const need = 4 * subjectRecordBytes
	for maxBytes, fits := range map[int]bool{need: true, need - 1: false} {
		budget := NewResidentBudget(int64(maxBytes))
		table := open(t, file, Options{Budget: budget, Cache: NewBlockCache(0)})
		for id, seqs := range want {
			if got, err := table.FindSubjectSeqs(id, 0, math.MaxInt); err != nil || !slices.Equal(got, seqs) {
				t.Fatalf("budget %d, subject %x: got %v, %v", maxBytes, id, got, err)
			}
		}
		if isResident := table.subjectFences.get(0) != nil; isResident != fits {
			t.Errorf("budget %d: the fences are resident: %t", maxBytes, isResident)
		}
		table.ReleaseResident()
		if got := budget.Stats(); got.Bytes+got.OverflowBytes != 0 {
			t.Errorf("after the release: %+v", got)
		}
	}
}
