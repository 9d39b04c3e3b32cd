package prove

import (
	"fmt"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Prover builds the proofs of one ledger. It is safe for concurrent use.
type Prover struct {
	ledger     *ledger.ReadHandle
	statements *recentStatements
}

// New returns a Prover for l.
func New(l *ledger.Ledger) *Prover {
	return &Prover{ledger: l.ReadHandle(), statements: new(recentStatements)}
}

// Through returns a Prover that shares the cache of pr, and reads through a result of its ledger's
// WithGate.
func (pr *Prover) Through(gated *ledger.Ledger) *Prover {
	return &Prover{ledger: gated.ReadHandle(), statements: pr.statements}
}

// report is deferred by each proof that reads the ledger's files.
func (pr *Prover) report(err *error) { *err = pr.ledger.ReportError(*err) }

// A Cover returns the checkpoint under which to prove entry seq. Its size must exceed seq. The zero
// value selects an unsigned checkpoint of everything applied so far.
type Cover func(seq uint64) (sign.Signed, error)

// checkpointOver returns the checkpoint that cover selects for seq. If cover is nil or returns the
// zero checkpoint, it returns an unsigned checkpoint of the current tree.
func (pr *Prover) checkpointOver(seq uint64, cover Cover) (c sign.Signed, err error) {
	if cover != nil {
		if c, err = cover(seq); err != nil || c.Note != "" {
			return c, err
		}
	}
	c.Checkpoint = tlog.Checkpoint{Origin: pr.ledger.Origin(), Size: pr.ledger.NextSeq()}
	if c.Root, err = pr.ledger.Tree().RootAt(c.Size, pr.ledger); err != nil {
		return c, err
	}
	c.Note, err = c.Text()
	return c, err
}

// proveRecords proves the inclusion of the links' records in the ledger tree, newest link first,
// under a checkpoint that covers them all.
func (pr *Prover) proveRecords(c chain, cover Cover) ([]SegmentInclusion, sign.Signed, error) {
	signed, err := pr.checkpointOverChain(c, 0, cover)
	if err != nil {
		return nil, signed, err
	}
	inclusions, err := pr.includeRecords(c, &signed)
	return inclusions, signed, err
}

// checkpointOverChain returns a checkpoint that covers the links' records and the first size
// entries.
func (pr *Prover) checkpointOverChain(c chain, size uint64, cover Cover) (sign.Signed, error) {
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
func (pr *Prover) includeRecords(c chain, signed *sign.Signed) ([]SegmentInclusion, error) {
	out := make([]SegmentInclusion, len(c))
	for i := range out {
		r := c[len(c)-1-i].Record
		path, err := pr.includeLeaf(r.Leaf, r.Seq, signed)
		if err != nil {
			return nil, err
		}
		out[i] = SegmentInclusion{Seq: r.Seq, Record: r.Canonical, Descriptor: r.Descriptor, Inclusion: path}
	}
	return out, nil
}

// includeLeaf proves the inclusion of entry seq under a checkpoint, and verifies the proof.
func (pr *Prover) includeLeaf(leaf merkle.Hash, seq uint64, signed *sign.Signed) ([]merkle.Hash, error) {
	path, err := pr.ledger.Tree().Inclusion(seq, signed.Size, pr.ledger)
	if err != nil {
		return nil, err
	}
	if err := merkle.VerifyInclusion(leaf, seq, signed.Size, path, signed.Root); err != nil {
		return nil, pr.ledger.CorruptTreeError(fmt.Sprintf("ledger tree at entry %d: %v", seq, err))
	}
	return path, nil
}
