package ledger

import (
	"fmt"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A prover builds the parts that all kinds of proof share. It only reads, and is safe for
// concurrent use.
type prover struct {
	ledger   provenLedger
	tree     *atomic.Pointer[tlog.Tree]
	segments *segments
}

// provenLedger is the part of a Ledger that a prover reads.
type provenLedger interface {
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
