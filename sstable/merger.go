package sstable

import (
	"bytes"
	"fmt"

	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// Merger walks the entries of several segments together in segment order: the ledger's own records by seq, then all others by
// key, within a key the newest first. It takes over the leaf hashes, and checks each entry against its own: an entry that
// went bad before its block got a checksum goes no further. It holds one block of each segment and no large values, and does
// not use the block cache.
type Merger struct {
	heap  []mergeInput // a binary heap; the first one's entry comes next
	file  func(id string) string
	begun bool
	err   error
}

// mergeInput is one of the segments that are merged.
type mergeInput struct {
	*ScanIter
	of *Table
}

// NewMerger merges these segments. file names a segment's file by its id, for reports of damage.
func NewMerger(inputs []*Table, file func(id string) string) *Merger {
	m := &Merger{file: file}
	for _, t := range inputs {
		it := mergeInput{t.ByOrdinal(ScanOptions{Leaves: true, NoFill: true, Reuse: true, LeaveLarge: true}), t}
		if m.advance(it) {
			m.heap = append(m.heap, it)
		}
	}
	for i := len(m.heap)/2 - 1; i >= 0; i-- {
		m.siftDown(i)
	}
	return m
}

// Next moves to the next entry; false at the end, or after an error.
func (m *Merger) Next() bool {
	if m.begun && len(m.heap) > 0 {
		if !m.advance(m.heap[0]) {
			last := len(m.heap) - 1
			m.heap[0] = m.heap[last]
			m.heap = m.heap[:last]
		}
		m.siftDown(0)
	}
	m.begun = true
	return m.err == nil && len(m.heap) > 0
}

// Err is why Next has stopped early; nil at the end.
func (m *Merger) Err() error { return m.err }

// Source is the iterator that stands on the next entry.
func (m *Merger) Source() *ScanIter { return m.heap[0].ScanIter }

func (m *Merger) advance(s mergeInput) bool {
	var err error
	if s.Next() {
		e := s.Entry()
		e.Sum()
		if e.LeafHash() == e.Leaf {
			return true
		}
		err = &vfs.CorruptError{File: m.file(s.of.Info().ID), Reason: fmt.Sprintf(
			"entry %d does not give the leaf hash that the segment holds; restore the segment from a peer or a backup", e.Seq)}
	} else {
		err = s.Err()
	}
	if m.err == nil {
		m.err = err
	}
	return false
}

// siftDown moves the i-th iterator down to its place.
func (m *Merger) siftDown(i int) {
	for {
		least := i
		for c := 2*i + 1; c <= 2*i+2 && c < len(m.heap); c++ {
			if comesBefore(m.heap[c].Entry(), m.heap[least].Entry()) {
				least = c
			}
		}
		if least == i {
			return
		}
		m.heap[i], m.heap[least] = m.heap[least], m.heap[i]
		i = least
	}
}

// comesBefore says whether a comes before b in a segment.
func comesBefore(a, b *Entry) bool {
	if a.Op == tlog.OpSegment || b.Op == tlog.OpSegment {
		return a.Op == tlog.OpSegment && (b.Op != tlog.OpSegment || a.Seq < b.Seq)
	}
	if c := bytes.Compare(a.Key, b.Key); c != 0 {
		return c < 0
	}
	return a.Seq > b.Seq
}
