package sstable

import (
	"bytes"
	"fmt"

	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A Merger iterates over the entries of several segments in segment order: OpSegment entries by
// seq, then the others by ascending key and descending seq. It verifies each entry against its
// stored leaf hash, so an entry that was corrupted before its block was checksummed is not
// propagated. It holds one block per segment and no large values, and bypasses the block cache.
type Merger struct {
	heap  []mergeInput // binary heap; the first input has the next entry
	file  func(id string) string
	begun bool
	err   error
}

// A mergeInput is one of the segments being merged.
type mergeInput struct {
	*ScanIter
	table *Table
}

// NewMerger returns a Merger for inputs. file maps a segment ID to its file name, for corruption
// errors.
func NewMerger(inputs []*Table, file func(id string) string) *Merger {
	m := &Merger{file: file}
	for _, t := range inputs {
		opts := ScanOptions{Leaves: true, NoFill: true, Reuse: true, LeaveLarge: true, Background: true}
		it := mergeInput{t.withOwnBatches().ByOrdinal(opts), t}
		if m.advanceInput(it) {
			m.heap = append(m.heap, it)
		}
		if m.err != nil {
			// With a stalled store, each further input would take a whole timeout, and delay the ledger's Close.
			return &Merger{err: m.err}
		}
	}
	for i := len(m.heap)/2 - 1; i >= 0; i-- {
		m.siftDown(i)
	}
	return m
}

// Next moves to the next entry. It returns false at the end or after an error.
func (m *Merger) Next() bool {
	if m.begun && len(m.heap) > 0 {
		if !m.advanceInput(m.heap[0]) {
			last := len(m.heap) - 1
			m.heap[0] = m.heap[last]
			m.heap = m.heap[:last]
		}
		m.siftDown(0)
	}
	m.begun = true
	return m.err == nil && len(m.heap) > 0
}

// Err returns the error that stopped Next, if any.
func (m *Merger) Err() error { return m.err }

// Source returns the iterator that is positioned on the current entry.
func (m *Merger) Source() *ScanIter { return m.heap[0].ScanIter }

func (m *Merger) advanceInput(s mergeInput) bool {
	var err error
	if s.Next() {
		e := s.Entry()
		e.Sum()
		if e.LeafHash() == e.Leaf {
			return true
		}
		err = &vfs.CorruptError{File: m.file(s.table.Info().ID), Reason: fmt.Sprintf(
			"entry %d does not match its stored leaf hash; restore the segment from a peer or a backup", e.Seq)}
	} else {
		err = s.Err()
	}
	if m.err == nil {
		m.err = err
	}
	return false
}

// siftDown restores the heap order below position i.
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

// comesBefore reports whether a precedes b in segment order.
func comesBefore(a, b *Entry) bool {
	if a.Op == tlog.OpSegment || b.Op == tlog.OpSegment {
		return a.Op == tlog.OpSegment && (b.Op != tlog.OpSegment || a.Seq < b.Seq)
	}
	if c := bytes.Compare(a.Key, b.Key); c != 0 {
		return c < 0
	}
	return a.Seq > b.Seq
}
