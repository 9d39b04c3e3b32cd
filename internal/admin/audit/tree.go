package audit

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Tree provides proofs about the ledger tree. They are verified against a signed root, so a Tree
// need not be trusted.
type Tree interface {
	// Consistency returns the root of the first from entries and the proof that they are a prefix
	// of the first to entries (RFC 6962 §2.1.2), for 0 < from <= to. It returns merkle.ErrRange if the
	// source has fewer than to entries.
	Consistency(ctx context.Context, from, to uint64) (merkle.Hash, []merkle.Hash, error)
}

// errProof indicates that no proof leads to the signed root, because the source's tree is corrupt
// or forged.
var errProof = errors.New("the source's proof does not lead to the signed root")

func isUnproven(err error) bool { return errors.Is(err, errProof) }

// treeCursor advances through the ledger tree entry by entry, up to a checkpoint.
type treeCursor struct {
	tree       Tree
	to         tlog.Checkpoint
	frontier   tlog.Frontier // frontier of the entries passed so far
	provenSize uint64        // size up to which the frontier is proven
	// proofMissing indicates that the tree had no valid proof for some position.
	proofMissing bool
	// ended indicates that the cursor reached the end on a mismatched entry, so its frontier is
	// invalid.
	ended bool
	// tiles holds the roots of the tiles that the last run completed, if the whole run verified.
	tiles []merkle.Hash
}

// proveRoot returns the proven root of the first size entries and its consistency proof. It returns
// errProof if there is no valid proof.
func (p *treeCursor) proveRoot(ctx context.Context, size uint64) (merkle.Hash, []merkle.Hash, error) {
	if size == p.to.Size {
		return p.to.Root, nil, nil
	}
	root, proof, err := p.tree.Consistency(ctx, size, p.to.Size)
	if err == nil {
		err = merkle.VerifyConsistency(size, p.to.Size, root, p.to.Root, proof)
	}
	if isCorruption(err) || errors.Is(err, merkle.ErrVerify) {
		err = fmt.Errorf("%w: %w", errProof, err)
	}
	return root, proof, err
}

// verifyFrontier reports whether f is a prefix of the signed ledger. It returns errProof if that
// cannot be determined.
func (p *treeCursor) verifyFrontier(ctx context.Context, f *tlog.Frontier) (bool, error) {
	if f.Size() == 0 {
		return true, nil
	}
	root, _, err := p.proveRoot(ctx, f.Size())
	return err == nil && root == f.Root(), err
}

// jumpTo sets the frontier to that of the first size entries, using a proof instead of the entries.
// size must be less than the checkpoint's size.
func (p *treeCursor) jumpTo(ctx context.Context, size uint64) error {
	if size == 0 {
		p.frontier, p.provenSize = tlog.Frontier{}, 0
		return nil
	}
	root, proof, err := p.proveRoot(ctx, size)
	if err != nil {
		return err
	}
	f, err := frontierOf(size, p.to.Size, root, proof)
	if err != nil {
		return err
	}
	p.frontier, p.provenSize = *f, size
	return nil
}

// isSignedLeaf reports whether leaf is provably the signed leaf of entry seq.
func (p *treeCursor) isSignedLeaf(ctx context.Context, seq uint64, leaf *merkle.Hash) (bool, error) {
	q := treeCursor{tree: p.tree, to: p.to}
	err := q.jumpTo(ctx, seq)
	ok := false
	if err == nil {
		q.frontier.Append(*leaf)
		ok, err = q.verifyFrontier(ctx, &q.frontier)
	}
	if isUnproven(err) {
		err = nil
	}
	return ok, err
}

// frontierOf extracts the frontier of the first from entries from a verified consistency proof. The
// proof's left siblings are the frontier's nodes, lowest first. If from is a power of two, the
// frontier is just the root.
func frontierOf(from, to uint64, root merkle.Hash, proof []merkle.Hash) (*tlog.Frontier, error) {
	nodes := []merkle.Hash{root}
	if from&(from-1) != 0 {
		low := bits.TrailingZeros64(from)
		path, inner := (from-1)>>low, bits.Len64((from-1)^(to-1))-low
		nodes[0] = proof[0]
		for i, h := range proof[1:] {
			if i >= inner || path>>i&1 == 1 {
				nodes = append(nodes, h)
			}
		}
	}
	b := binary.BigEndian.AppendUint64(nil, from)
	for _, h := range slices.Backward(nodes) {
		b = append(b, h[:]...)
	}
	f, err := tlog.UnmarshalFrontier(b)
	if err != nil {
		return f, err
	}
	if f.Root() != root {
		return f, errProof
	}
	return f, nil
}
