package ledger

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A SortedTree is the Merkle tree of a seq range in segment order. It is stored in a segment or in a
// memtable. A verifier cannot tell the two apart.
type SortedTree interface {
	// Find, At, Inclusion and MultiProof are as in sstable.Table.
	Find(key []byte, maxSeq uint64) (e Entry, ordinal uint64, found bool, err error)
	At(ordinal uint64, keysOnly bool) (Entry, error)
	Inclusion(ordinal uint64) ([]merkle.Hash, error)
	MultiProof(ordinals []uint64) ([]merkle.Hash, error)

	// Get returns the newest version of key with seq <= maxSeq, without a large value, or nil. hash is
	// sstable.HashKey of key.
	Get(key []byte, hash, maxSeq uint64) (*Entry, error)
	Scan() EntryScan
	// IsCold reports whether the tree is read from the object store.
	IsCold() bool
	// WrapError makes an error of the other methods a *ColdError if the tree is cold.
	WrapError(err error) error
	// CorruptError returns the error for entries that do not match their hashes despite valid checksums.
	CorruptError(reason string) error
}

// An EntryScan iterates over a SortedTree by ordinal. Large values may be omitted.
type EntryScan interface {
	SkipTo(ordinal uint64) // sets the entry that Next moves to
	Next() bool
	Entry() *Entry
	Err() error
}

// A SegmentTree is the SortedTree of a segment.
type SegmentTree struct{ t *table }

// Descriptor returns what the segment's record commits to.
func (s SegmentTree) Descriptor() tlog.Descriptor { return descriptorOf(s.t.Info()) }

// Ordinal returns the position of the entry seq in the tree.
func (s SegmentTree) Ordinal(seq uint64) (uint64, error) { return s.t.Ordinal(seq) }

// CheckLeaf returns a *vfs.CorruptError unless the segment stores leaf for the entry at ordinal.
func (s SegmentTree) CheckLeaf(ordinal, seq uint64, leaf merkle.Hash) error {
	stored, err := s.t.Leaf(ordinal)
	if err != nil || stored == leaf {
		return err
	}
	return &vfs.CorruptError{File: s.t.owner.dir.segmentFile(s.t.Info().ID), Reason: fmt.Sprintf(
		"entry %d hashes to leaf %v, but its segment stores %v; restore the segment from a peer or a backup",
		seq, leaf, stored)}
}

// Find implements SortedTree.
func (s SegmentTree) Find(key []byte, maxSeq uint64) (Entry, uint64, bool, error) {
	return s.t.leafReader().Find(key, maxSeq)
}

// At implements SortedTree.
func (s SegmentTree) At(ordinal uint64, keysOnly bool) (Entry, error) {
	return s.t.At(ordinal, keysOnly)
}

// Inclusion implements SortedTree.
func (s SegmentTree) Inclusion(ordinal uint64) ([]merkle.Hash, error) { return s.t.Inclusion(ordinal) }

// MultiProof implements SortedTree.
func (s SegmentTree) MultiProof(ordinals []uint64) ([]merkle.Hash, error) {
	return s.t.MultiProof(ordinals)
}

// Get implements SortedTree.
func (s SegmentTree) Get(key []byte, hash, maxSeq uint64) (*Entry, error) {
	return s.t.get(key, hash, maxSeq, true)
}

// Scan implements SortedTree.
func (s SegmentTree) Scan() EntryScan {
	return s.t.leafReader().ByOrdinal(sstable.ScanOptions{LeaveLarge: true})
}

// IsCold implements SortedTree.
func (s SegmentTree) IsCold() bool { return s.t.isCold() }

// WrapError implements SortedTree.
func (s SegmentTree) WrapError(err error) error { return s.t.wrapError(err) }

// CorruptError implements SortedTree.
func (s SegmentTree) CorruptError(reason string) error {
	return &vfs.CorruptError{File: s.t.owner.fileOf(s.t), Reason: reason + "; restore the segment from a peer or a backup"}
}

// A memoryTree is the SortedTree of a range of a memtable.
type memoryTree struct {
	mem  *memtable.Table
	tree *memtable.Tree
}

func (m memoryTree) Find(key []byte, maxSeq uint64) (e Entry, ordinal uint64, found bool, err error) {
	if ordinal, found = m.tree.Find(key, maxSeq); found {
		e, err = m.At(ordinal, true)
	}
	return e, ordinal, found, err
}

func (m memoryTree) At(ordinal uint64, _ bool) (e Entry, err error) {
	loadEntry(m.mem, m.tree.At(ordinal), &e)
	return e, nil
}

func (m memoryTree) Inclusion(ordinal uint64) ([]merkle.Hash, error) {
	return m.tree.Inclusion(ordinal)
}

func (m memoryTree) MultiProof(ordinals []uint64) ([]merkle.Hash, error) {
	return m.tree.MultiProof(ordinals)
}

func (m memoryTree) Get(key []byte, _, maxSeq uint64) (*Entry, error) {
	d := m.tree.Descriptor()
	if r := m.mem.Find(key, min(maxSeq, d.LastSeq)); r != 0 && m.mem.Seq(r) >= d.FirstSeq {
		return entryOf(m.mem, r), nil
	}
	return nil, nil
}

func (m memoryTree) Scan() EntryScan { return &ordinalScan{tree: m, end: m.tree.Descriptor().Entries} }

func (memoryTree) IsCold() bool { return false }

func (memoryTree) WrapError(err error) error { return err }

func (m memoryTree) CorruptError(reason string) error {
	d := m.tree.Descriptor()
	return &vfs.CorruptError{File: "memtable", Reason: fmt.Sprintf("tree %s: %s; restart the node", d.ID(), reason)}
}

// An ordinalScan is the EntryScan of a memoryTree.
type ordinalScan struct {
	tree      memoryTree
	next, end uint64
	entry     Entry
	err       error
}

func (s *ordinalScan) SkipTo(ordinal uint64) { s.next = ordinal }

func (s *ordinalScan) Next() bool {
	if s.next >= s.end {
		return false
	}
	s.entry, s.err = s.tree.At(s.next, false)
	s.next++
	return s.err == nil
}

func (s *ordinalScan) Entry() *Entry { return &s.entry }

func (s *ordinalScan) Err() error { return s.err }
