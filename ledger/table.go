package ledger

import (
	"bytes"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// table is an open segment, shared by the views that list it.
type table struct {
	*sstable.Table
	owner       *segments // that opened it
	first, last uint64
	object      manifest.Object // that is read; none when the segment's file is
	file        vfs.File        // the segment, or the meta tail of its object; nil when the tail is read from the store, too
	nodes       []merkle.Hash   // of the ledger tree, until the tree has them; nil: they are read then
	refs        atomic.Int64
	reads       atomic.Uint64 // lookups that found something in it, see Placed
	obsolete    atomic.Bool   // its segment was merged, or is read from another file now

	record   atomic.Pointer[segmentRecord] // of this segment, once it was asked for
	searched atomic.Bool                   // the records that it holds of others are in view.records
}

// get is Get or, with peek, Peek, for a key whose hash is known; nil for not found.
func (t *table) get(key []byte, hash, maxSeq uint64, peek bool) (*Entry, error) {
	found, ok, err := t.Get(key, maxSeq, sstable.GetOptions{Hash: hash, LeaveLarge: peek})
	if err != nil || !ok {
		return nil, err
	}
	t.countRead()
	e := new(Entry) // only now: most tables that are asked have nothing
	*e = found
	return e, nil
}

// newest returns the newest version of a key with seq <= maxSeq. Where that is older than from it may return none.
func (t *table) newest(key []byte, hash, from, maxSeq uint64) (Finding, error) {
	found, ok, err := t.Get(key, maxSeq, sstable.GetOptions{Hash: hash, From: from, LeaveLarge: true})
	if err != nil || !ok {
		return Finding{}, err
	}
	t.countRead()
	return Finding{Exists: true, Live: found.Op == tlog.OpPut, Seq: found.Seq}, nil
}

// overlaps says whether the segment may hold keys in [start, end).
func (t *table) overlaps(start, end []byte) bool {
	info := t.Info()
	return info.MaxKey != nil && bytes.Compare(info.MaxKey, start) >= 0 &&
		(end == nil || bytes.Compare(info.MinKey, end) < 0)
}

// countRead counts a lookup that found something in t, or a scan.
func (t *table) countRead() {
	if t.owner.opts.Cold != nil { // the count is for the mover's policy, and costs a little
		t.reads.Add(1)
	}
}

// ledgerNodes are the nodes of the ledger tree that the segment stores. It may be asked once where they were read with
// the rest: the tree keeps them from then on.
func (t *table) ledgerNodes() ([]merkle.Hash, error) {
	if nodes := t.nodes; nodes != nil {
		t.nodes = nil
		return nodes, nil
	}
	return t.LedgerNodes()
}

// readTree reads what the ledger tree is made of when a ledger opens: the nodes, and the leaves from seq tail on.
func (t *table) readTree(tail uint64) (err error) {
	if t.nodes, err = t.LedgerNodes(); err != nil || t.last < tail {
		return err
	}
	first := max(t.first, tail)
	return t.Leaves(first, make([]merkle.Hash, t.last-first+1))
}

// markObsolete has the file that t reads removed once nobody uses it. The caller holds manifestMu, and replaces the current
// view by one without t before it gives manifestMu back.
func (t *table) markObsolete() {
	t.obsolete.Store(true)
	t.owner.files.MarkObsolete(tlog.SegmentID(t.first, t.last))
}

func (t *table) release() {
	if t.refs.Add(-1) == 0 && t.file != nil {
		t.file.Close()
		t.owner.files.Release(t.owner.fileOf(t))
	}
}
