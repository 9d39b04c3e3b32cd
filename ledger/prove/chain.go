package ledger

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A sortedTree is the Merkle tree of a seq range in segment order. It is stored in a segment
// (*table) or in a memtable (memoryTree). A verifier cannot tell the two apart.
type sortedTree interface {
	// Find, At, Inclusion and MultiProof are as in sstable.Table.
	Find(key []byte, maxSeq uint64) (e Entry, ordinal uint64, found bool, err error)
	At(ordinal uint64, keysOnly bool) (Entry, error)
	Inclusion(ordinal uint64) ([]merkle.Hash, error)
	MultiProof(ordinals []uint64) ([]merkle.Hash, error)

	get(key []byte, hash, maxSeq uint64, peek bool) (*Entry, error)
	scan() entryScan
	isCold() bool
	wrapError(err error) error
	corruptError(reason string) error
}

// An entryScan iterates over a sortedTree by ordinal. Large values may be omitted.
type entryScan interface {
	SkipTo(ordinal uint64) // sets the entry that Next moves to
	Next() bool
	Entry() *Entry
	Err() error
}

// A link is a sorted tree together with the entry that records it.
type link struct {
	sortedTree
	tlog.Descriptor
	record *segmentRecord
	filter *keyFilter // set only for state proofs; may be nil
}

// A chain is a list of links that covers a prefix of the ledger without gaps, oldest first.
type chain []link

// size returns the number of entries that the chain covers.
func (c chain) size() uint64 {
	if len(c) == 0 {
		return 0
	}
	return c[len(c)-1].LastSeq + 1
}

// before returns the links that have any of the first size entries.
func (c chain) before(size uint64) chain {
	for len(c) > 0 && c[len(c)-1].FirstSeq >= size {
		c = c[:len(c)-1]
	}
	return c
}

// hasCold reports whether any link is read from the object store.
func (c chain) hasCold() bool { return slices.ContainsFunc(c, link.isCold) }

// acquireChain returns the current view and its provable chain. Unless there is an error, the caller
// must release the view.
func (l *Ledger) acquireChain() (v *view, c chain, err error) {
	if v, err = l.acquire(); err != nil {
		return nil, nil, err
	}
	if c, err = v.provableChain(); err != nil {
		v.release()
	}
	return v, c, err
}

// provableChain returns the longest chain of the view: its recorded segments, followed by the trees
// of the next memtable. It returns ErrUnrecorded if there are segments but the first has no record.
// The caller may modify the chain.
func (v *view) provableChain() (_ chain, err error) {
	m := v.oldestMemtable()
	trees := m.Trees()
	cached := v.chain.Load()
	if cached == nil || !slices.Equal(cached.trees, trees) {
		cached = &cachedChain{trees: trees}
		if cached.chain, err = v.buildChain(m, trees); err != nil || len(cached.chain) < len(v.tables) {
			return v.gatedChain(cached.chain), err // a missing record can arrive without a new view
		}
		v.chain.Store(cached)
	}
	return v.gatedChain(cached.chain), nil
}

// gatedChain returns a copy of c whose segments have the view's gate.
func (v *view) gatedChain(c chain) chain {
	c = slices.Clone(c)
	for i := range c {
		if t, isSegment := c[i].sortedTree.(*table); isSegment {
			c[i].sortedTree = v.gated(t)
		}
	}
	return c
}

// A cachedChain is the chain of a view while its oldest memtable has certain trees.
type cachedChain struct {
	chain chain
	trees []*memtable.Tree
}

func (v *view) buildChain(m *memtable.Table, trees []*memtable.Tree) (chain, error) {
	records, err := v.leadingRecords()
	if err != nil {
		return nil, err
	}
	if len(records) == 0 && len(v.tables) > 0 {
		return nil, ErrUnrecorded
	}
	c := make(chain, 0, len(records)+len(trees))
	for i, r := range records {
		c = append(c, link{v.tables[i], descriptorOf(v.tables[i].Info()), r, nil})
	}
	if c.size() < m.First() {
		return c, nil
	}
	for _, x := range trees {
		e := entryOf(m, m.At(x.RecordSeq()))
		r := &segmentRecord{seq: e.Seq, descriptor: e.Value, leaf: m.Leaf(e.Seq)}
		if r.record, err = tlog.AppendRecord(nil, &e.Record); err != nil {
			return nil, err
		}
		c = append(c, link{memoryTree{m, x}, x.Descriptor(), r, nil})
	}
	return c, nil
}

// oldestMemtable returns the memtable that follows the segments.
func (v *view) oldestMemtable() *memtable.Table {
	if n := len(v.sealed); n > 0 {
		return v.sealed[n-1].mem
	}
	return v.active
}

func (t *table) Find(key []byte, maxSeq uint64) (Entry, uint64, bool, error) {
	return t.leafReader().Find(key, maxSeq)
}

func (t *table) scan() entryScan {
	return t.leafReader().ByOrdinal(sstable.ScanOptions{LeaveLarge: true})
}

// A memoryTree is the sortedTree of a range of a memtable.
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

func (m memoryTree) get(key []byte, _, maxSeq uint64, _ bool) (*Entry, error) {
	d := m.tree.Descriptor()
	if r := m.mem.Find(key, min(maxSeq, d.LastSeq)); r != 0 && m.mem.Seq(r) >= d.FirstSeq {
		return entryOf(m.mem, r), nil
	}
	return nil, nil
}

func (m memoryTree) scan() entryScan { return &ordinalScan{tree: m, end: m.tree.Descriptor().Entries} }

func (memoryTree) isCold() bool { return false }

func (memoryTree) wrapError(err error) error { return err }

func (m memoryTree) corruptError(reason string) error {
	d := m.tree.Descriptor()
	return &vfs.CorruptError{File: "memtable", Reason: fmt.Sprintf("tree %s: %s; restart the node", d.ID(), reason)}
}

// An ordinalScan is the entryScan of a tree in which At is cheap.
type ordinalScan struct {
	tree      sortedTree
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
