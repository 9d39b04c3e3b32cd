package ledger

import (
	"fmt"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A Proof holds everything needed to verify one entry against a trusted root.
type Proof struct {
	Entry  *Entry // Value may be nil
	Record []byte // canonical record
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

// A Cover returns the checkpoint under which to prove entry seq. Its size must exceed seq. The zero
// value selects an unsigned checkpoint of everything applied so far.
type Cover func(seq uint64) (sign.Signed, error)

// Prove proves the version of key that sel selects, which may be a tombstone. It proves the entry
// in the tree of a checkpoint. If the entry is sealed, it also proves the entry in its segment's
// tree. A nil cover selects an unsigned checkpoint. Prove returns a *NotFoundError if the key was
// never written, ErrVersionNotFound if BySeq does not name a version of the key, and any error from
// cover.
//
// Prove rebuilds the record from storage and rehashes a small value, so it returns a
// *vfs.CorruptError for an entry that no longer matches its leaf, even if the checksums are valid.
// It does not read a large value. That value's hash is stored separately, and a reader of the value
// can compare it.
func (l *Ledger) Prove(key []byte, sel Selector, cover Cover) (_ *Proof, err error) {
	defer func() { l.corruption.report(err) }()
	e, err := l.findVersion(key, sel, true)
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
	if err := l.prover.proveSegment(p); err != nil {
		return nil, err
	}
	if err := l.prover.proveLedger(p, cover); err != nil {
		return nil, err
	}
	return p, nil
}

func (pr *prover) proveSegment(p *Proof) error {
	v, err := pr.ledger.acquire()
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
		return &vfs.CorruptError{File: pr.segments.dir.segmentFile(t.Info().ID), Reason: fmt.Sprintf(
			"entry %d hashes to leaf %v, but its segment stores %v; restore the segment from a peer or a backup",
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

func (pr *prover) proveLedger(p *Proof, cover Cover) error {
	c, err := pr.checkpointOver(p.Entry.Seq, cover)
	if err != nil {
		return err
	}
	p.TreeSize, p.Root, p.Checkpoint = c.Size, c.Root, c.Note
	p.Inclusion, err = pr.tree.Load().Inclusion(p.Entry.Seq, c.Size, pr.ledger)
	return err
}

// Inclusion proves entry seq in the tree of the first size entries. It returns merkle.ErrRange
// unless seq < size <= NextSeq, and tlog.ErrTreeMismatch if stored leaves do not match the tree.
func (l *Ledger) Inclusion(seq, size uint64) ([]merkle.Hash, error) {
	proof, err := l.tree.Load().Inclusion(seq, size, l)
	l.corruption.report(err)
	return proof, err
}

// A prover builds the parts that all kinds of proof share. It only reads, and is safe for
// concurrent use.
type prover struct {
	ledger   provenLedger
	tree     *atomic.Pointer[tlog.Tree]
	segments *segments
}

// provenLedger is the part of a Ledger that a prover reads.
type provenLedger interface {
	loadThinTiles(seqs []uint64) error
	NextSeq() uint64
	Origin() string
	Signing() *sign.State
	ReadLeaves(first uint64, dst []merkle.Hash) error
	acquire() (*view, error)
}

// checkpointOver returns the checkpoint that cover selects for seq. If cover is nil or returns the
// zero checkpoint, it returns an unsigned checkpoint of the current tree.
func (pr *prover) checkpointOver(seq uint64, cover Cover) (c sign.Signed, err error) {
	if cover != nil {
		if c, err = cover(seq); err != nil || c.Note != "" {
			return c, err
		}
	}
	c.Checkpoint = tlog.Checkpoint{Origin: pr.ledger.Origin(), Size: pr.ledger.NextSeq()}
	if c.Root, err = pr.tree.Load().RootAt(c.Size, pr.ledger); err != nil {
		return c, err
	}
	c.Note, err = c.Text()
	return c, err
}

// proveRecords proves the inclusion of the links' records in the ledger tree, newest link first,
// under a checkpoint that covers them all.
func (pr *prover) proveRecords(c chain, cover Cover) ([]SegmentInclusion, sign.Signed, error) {
	signed, err := pr.checkpointOverChain(c, 0, cover)
	if err != nil {
		return nil, signed, err
	}
	inclusions, err := pr.includeRecords(c, &signed)
	return inclusions, signed, err
}

// checkpointOverChain returns a checkpoint that covers the links' records and the first size
// entries.
func (pr *prover) checkpointOverChain(c chain, size uint64, cover Cover) (sign.Signed, error) {
	size = max(size, c.sizeWithRecords(true))
	if s := pr.ledger.Signing(); size == 0 && s != nil && s.Shown.Note != "" {
		return s.Shown, nil
	}
	if pr.ledger.NextSeq() == 0 {
		cover = nil // the ledger is empty
	}
	return pr.checkpointOver(max(size, 1)-1, cover)
}

// includeRecords proves the inclusion of the links' records under a checkpoint, newest link first.
func (pr *prover) includeRecords(c chain, signed *sign.Signed) ([]SegmentInclusion, error) {
	out := make([]SegmentInclusion, len(c))
	for i := range out {
		r := c[len(c)-1-i].record
		path, err := pr.includeLeaf(r.leaf, r.seq, signed)
		if err != nil {
			return nil, err
		}
		out[i] = SegmentInclusion{Seq: r.seq, Record: r.record, Descriptor: r.descriptor, Inclusion: path}
	}
	return out, nil
}

// includeLeaf proves the inclusion of entry seq under a checkpoint, and verifies the proof.
func (pr *prover) includeLeaf(leaf merkle.Hash, seq uint64, signed *sign.Signed) ([]merkle.Hash, error) {
	path, err := pr.tree.Load().Inclusion(seq, signed.Size, pr.ledger)
	if err != nil {
		return nil, err
	}
	if err := merkle.VerifyInclusion(leaf, seq, signed.Size, path, signed.Root); err != nil {
		return nil, &vfs.CorruptError{File: pr.segments.dir.segmentDir(), Reason: fmt.Sprintf("ledger tree at entry %d: %v", seq, err)}
	}
	return path, nil
}
