package ledger

import (
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// Proof is everything a verifier needs for one entry, but trust in the root.
type Proof struct {
	Entry  *Entry // Value may be nil
	Record []byte // canonical record
	Leaf   merkle.Hash
	// Ledger tree, of the TreeSize first entries.
	TreeSize   uint64
	Root       merkle.Hash
	Inclusion  []merkle.Hash
	Checkpoint string // checkpoint note text over TreeSize and Root
	// Segment is nil until the entry is in a sealed segment.
	Segment *SegmentProof
}

// SegmentProof proves an entry's place in its sealed segment.
type SegmentProof struct {
	ID        string
	Ordinal   uint64 // leaf index in the segment tree
	Entries   uint64 // leaves of the segment tree
	Root      merkle.Hash
	Inclusion []merkle.Hash
}

// Cover returns the checkpoint under which an entry is to be proven: one of more entries than its seq. The zero one is for the text of
// what is applied so far, which nobody has signed.
type Cover func(seq uint64) (sign.Signed, error)

// Prove proves a version of key: the newest, a tombstone too, or with BySeq that one, in the tree of a checkpoint and, once it is
// sealed, in its segment's tree. nil for cover is as if it gave the zero checkpoint. *NotFoundError when the key was never written,
// ErrVersionNotFound when BySeq does not name a version of it, and the errors of cover.
//
// The record is built again from what is stored, and a small value hashed again, so an entry that no longer gives the
// leaf that the trees hold is a *vfs.CorruptError here, whatever its checksums say. A large value is not read for this:
// its hash is stored beside it, and whoever reads the value can compare.
func (l *Ledger) Prove(key []byte, sel Selector, cover Cover) (_ *Proof, err error) {
	defer func() { l.damage.report(err) }()
	e, err := l.version(key, sel, true)
	if err != nil {
		return nil, err
	}
	if e == nil {
		return nil, &NotFoundError{}
	}
	own := *e
	own.Sum()
	p := &Proof{Entry: &own}
	if p.Record, err = tlog.AppendRecord(nil, &own.Record); err != nil {
		return nil, err
	}
	p.Leaf = merkle.LeafHash(p.Record)
	if err := l.proveSegment(p); err != nil {
		return nil, err
	}
	if err := l.proveLedger(p, cover); err != nil {
		return nil, err
	}
	return p, nil
}

func (l *Ledger) proveSegment(p *Proof) error {
	v, err := l.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	seq := p.Entry.Seq
	t := v.tableOf(seq)
	if t == nil {
		return nil
	}
	ordinal, err := t.Ordinal(seq)
	if err != nil {
		return err
	}
	if p.Entry.Leaf, err = t.Leaf(ordinal); err != nil {
		return err
	}
	if p.Entry.Leaf != p.Leaf {
		return &vfs.CorruptError{File: l.dir.segmentFile(t.Info().ID), Reason: fmt.Sprintf(
			"entry %d gives leaf hash %v, but its segment holds %v; restore the segment from a peer or a backup",
			seq, p.Leaf, p.Entry.Leaf)}
	}
	info := t.Info()
	path, err := t.Inclusion(ordinal)
	if err != nil {
		return err
	}
	p.Segment = &SegmentProof{ID: info.ID, Ordinal: ordinal, Entries: info.Entries, Root: info.Root, Inclusion: path}
	return nil
}

func (l *Ledger) proveLedger(p *Proof, cover Cover) error {
	c, err := l.checkpointOver(p.Entry.Seq, cover)
	if err != nil {
		return err
	}
	p.TreeSize, p.Root, p.Checkpoint = c.Size, c.Root, c.Note
	p.Inclusion, err = l.Inclusion(p.Entry.Seq, c.Size)
	return err
}

// Inclusion proves the leaf of an entry in the tree of the first size entries; merkle.ErrRange unless seq < size <= NextSeq,
// tlog.ErrTreeMismatch when leaves were read that are not those of the tree.
func (l *Ledger) Inclusion(seq, size uint64) ([]merkle.Hash, error) {
	proof, err := l.tree.Load().Inclusion(seq, size, l)
	l.damage.report(err)
	return proof, err
}
