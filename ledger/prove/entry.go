package prove

import (
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Proof holds everything needed to verify one entry against a trusted root.
type Proof struct {
	Entry  *ledger.Entry // Value may be nil
	Record []byte        // canonical record
	Leaf   merkle.Hash
	// The inclusion proof in the ledger tree of the first TreeSize entries.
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

// Prove proves the version of key that sel selects, which may be a tombstone. It proves the entry
// in the tree of a checkpoint. If the entry is sealed, it also proves the entry in its segment's
// tree. A nil cover selects an unsigned checkpoint. Prove returns a *ledger.NotFoundError if the key was
// never written, ledger.ErrVersionNotFound if BySeq does not name a version of the key, and any error from
// cover.
//
// Prove rebuilds the record from storage and rehashes a small value, so it returns a
// *vfs.CorruptError for an entry that no longer matches its leaf, even if the checksums are valid.
// It does not read a large value. That value's hash is stored separately, and a reader of the value
// can compare it.
func (pr *Prover) Prove(key []byte, sel ledger.Selector, cover Cover) (_ *Proof, err error) {
	defer pr.report(&err)
	e, err := pr.ledger.FindVersion(key, sel)
	if err != nil {
		return nil, err
	}
	if e == nil {
		return nil, &ledger.NotFoundError{}
	}
	own := *e
	own.Sum()
	p := &Proof{Entry: &own}
	if p.Record, err = tlog.AppendRecord(nil, &own.Record); err != nil {
		return nil, err
	}
	p.Leaf = merkle.LeafHash(p.Record)
	if err := pr.proveSegment(p); err != nil {
		return nil, err
	}
	if err := pr.proveLedger(p, cover); err != nil {
		return nil, err
	}
	return p, nil
}

func (pr *Prover) proveSegment(p *Proof) error {
	v, err := pr.ledger.Acquire()
	if err != nil {
		return err
	}
	defer v.Release()
	seq := p.Entry.Seq
	i, isSealed := v.FindSegment(seq)
	if !isSealed {
		return nil
	}

	t := v.Segment(i)
	ordinal, err := t.Ordinal(seq)
	if err != nil {
		return err
	}
	if err := t.CheckLeaf(ordinal, seq, p.Leaf); err != nil {
		return err
	}
	p.Entry.Leaf = p.Leaf

	info := v.SegmentInfo(i)
	path, err := t.Inclusion(ordinal)
	if err != nil {
		return err
	}
	p.Segment = &SegmentProof{ID: info.ID, Ordinal: ordinal, Entries: info.Entries, Root: info.Root, Inclusion: path}
	return nil
}

func (pr *Prover) proveLedger(p *Proof, cover Cover) error {
	c, err := pr.checkpointOver(p.Entry.Seq, cover)
	if err != nil {
		return err
	}
	p.TreeSize, p.Root, p.Checkpoint = c.Size, c.Root, c.Note
	p.Inclusion, err = pr.ledger.Tree().Inclusion(p.Entry.Seq, c.Size, pr.ledger)
	return err
}
