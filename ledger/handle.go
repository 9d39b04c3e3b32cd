package ledger

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A ReadHandle is all that package prove sees of a ledger: its ordinary reads, its tree, and views of
// how the entries are stored. It cannot change the ledger. It is safe for concurrent use.
type ReadHandle struct {
	ordinaryReads
	l *Ledger
}

// ordinaryReads has the methods that a ReadHandle shares with its Ledger.
type ordinaryReads interface {
	// Without PeekLeaves, the tree would read a whole tile of a segment for each leaf.
	tlog.LeafPeeker

	NextSeq() uint64
	Origin() string
	Signing() *sign.State
	Indexes() *index.Table
	SeqAtTime(t int64) (uint64, error)
	Unsealed(start, end []byte) (size uint64)
	Entries(EntriesOptions) (Iterator, error)
	Scan(ScanOptions) (Iterator, error)
	QueryIndex(IndexQuery) (IndexIterator, error)
}

// ReadHandle returns the ledger's handle, whose reads pass the ledger's gate.
func (l *Ledger) ReadHandle() *ReadHandle { return &l.handle }

// Acquire returns the current view, which the caller must release.
func (h *ReadHandle) Acquire() (View, error) {
	v, err := h.l.acquire()
	return View{v}, err
}

// Tree returns the Merkle tree of all entries. Its methods can read their leaves from h.
func (h *ReadHandle) Tree() *tlog.Tree { return h.l.tree.Load() }

// Thresholds returns the thresholds that a test has lowered, or nil.
func (h *ReadHandle) Thresholds() *threshold.Set { return h.l.opts.thresholds }

// FindVersion returns the version of key that sel selects, without a large value. It can be a
// tombstone, and is nil if the key was never written.
func (h *ReadHandle) FindVersion(key []byte, sel Selector) (*Entry, error) {
	return h.l.findVersion(key, sel, true)
}

// History is like Ledger.History with values, but omits Entry.Leaf, and reads ahead for the wanted
// number of versions.
func (h *ReadHandle) History(key []byte, before, wanted uint64) (Iterator, error) {
	it, err := h.l.openHistory(key, before, true)
	if err != nil {
		return nil, err
	}

	it.skipsLeaves, it.wanted = true, wanted
	return it, nil
}

// LoadTiles concurrently loads those tiles of the tree that ascending seqs would need from the store.
func (h *ReadHandle) LoadTiles(seqs []uint64) error { return h.l.loadThinTiles(seqs) }

// ForEach calls do for 0 through n-1, and stops at the first error. Concurrent calls share the
// ledger's limit on reads from the object store.
func (h *ReadHandle) ForEach(n int, isConcurrent bool, do func(i int) error) error {
	return h.l.segments.forEach(n, isConcurrent, do)
}

// ForShares divides n random reads into shares, and calls do for each concurrently.
func (h *ReadHandle) ForShares(n int, isCold bool, do func(from, to int) error) error {
	return h.l.segments.forShares(n, isCold, do)
}

// CountExtract counts an extract that this node has recorded.
func (h *ReadHandle) CountExtract() { h.l.metrics.extracts.Inc() }

// CorruptTreeError returns the error for entries that do not match the ledger tree.
func (h *ReadHandle) CorruptTreeError(reason string) error {
	return &vfs.CorruptError{File: h.l.dir.segmentDir(), Reason: reason}
}

// ReportError must be given the error of each proof, and returns the error for its caller. It has
// corruption repaired, and returns ErrClosed for a read that Close has canceled.
func (h *ReadHandle) ReportError(err error) error {
	h.l.corruption.report(err)
	return h.l.segments.unlessClosed(err)
}

// unlessClosed returns ErrClosed if closing the ledger may have caused err, and otherwise err.
func (s *segments) unlessClosed(err error) error {
	if errors.Is(err, context.Canceled) && s.closing.Err() != nil {
		return ErrClosed
	}
	return err
}
