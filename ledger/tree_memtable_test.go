package ledger

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// addTree applies a tree command.
func (m *model) addTree(size uint64, time int64) {
	trees, first := m.trees[m.active], m.active
	if n := len(trees); n > 0 {
		first = trees[n-1].LastSeq + 1
	}
	if first >= min(size, m.size()) || m.recorded < len(m.sealed) {
		return
	}
	for n := len(trees); n > 0 && trees[n-1].Entries <= 2*(m.size()-first); n-- {
		trees, first = trees[:n-1], trees[n-1].FirstSeq
	}
	d := tlog.Descriptor{FirstSeq: first, LastSeq: m.size() - 1, Entries: m.size() - first, Root: segmentRoot(m.entries[first:])}
	m.trees[m.active] = append(trees, d)
	m.time = max(m.time, time)
	m.add(Entry{Record: tlog.Record{Op: tlog.OpSegment, Key: []byte(d.ID())}, Value: d.Append(nil)})
}

// addTree proposes a tree that may be needed, stale or premature.
func (x *machine) addTree(t *rapid.T) {
	size := rapid.SampledFrom([]uint64{x.m.size(), x.m.size(), x.m.size() + 1, x.drawSeq(t)}).Draw(t, "size")
	x.apply(t, command.EncodeTree(size), func(time int64) Result {
		x.m.addTree(size, time)
		return Result{}
	})
}

// sortedRanges returns the segments and trees that proofs should use, and the number of entries
// that they cover.
func (x *machine) sortedRanges() (ranges []SegmentInfo, size uint64) {
	info := x.l.Manifest()
	ranges, size = info.Segments, info.TreeSize
	for _, d := range x.m.trees[size] {
		ranges = append(ranges, SegmentInfo{ID: d.ID(), FirstSeq: d.FirstSeq, LastSeq: d.LastSeq, Entries: d.Entries, Root: d.Root})
		size = d.LastSeq + 1
	}
	return ranges, size
}

// TestRecordsOfTreesAreNotIndexed checks that the memory for finding the records of segments does
// not grow with the number of trees.
func TestRecordsOfTreesAreNotIndexed(t *testing.T) {
	r := newReplica(t, nil)
	index := uint64(0)
	apply := func(data []byte) { index++; mustApply(t, r.l, index, data) }
	for range 3 {
		for range 5 {
			apply(putCommand(t, "a", nil))
			apply(command.EncodeTree(r.l.NextSeq()))
		}
		apply(SealNow())
		if err := flushAll(r.l); err != nil {
			t.Fatal(err)
		}
		apply(RecordCommand(r.l.BuiltRoots()[0]).Data)
		if err := flushAll(r.l); err != nil {
			t.Fatal(err)
		}
	}
	tables := r.l.peekView().tables
	x := newRecordSeqs(tables)
	for _, table := range tables {
		if err := x.indexTable(table); err != nil {
			t.Fatal(err)
		}
	}
	if len(tables) != 3 || len(x.seqs) != 2 {
		t.Errorf("%d segments have the records %v", len(tables), x.seqs)
	}
}
