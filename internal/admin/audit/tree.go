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

// Tree gives proofs about the ledger tree. What it says is checked against a signed root, so it need not be trusted.
type Tree interface {
	// Consistency returns the root of the first from entries and the proof that they are a prefix of the first to entries
	// (RFC 6962 §2.1.2), for 0 < from <= to.
	Consistency(ctx context.Context, from, to uint64) (merkle.Hash, []merkle.Hash, error)
}

// errProof says that there is no proof that leads to the signed root: the tree that gave one is damaged, or lies.
var errProof = errors.New("the proof that it gives does not lead to the signed root")

func isUnproven(err error) bool { return errors.Is(err, errProof) }

// prefix follows the ledger tree from one entry to the next, up to a checkpoint.
type prefix struct {
	tree Tree
	to   tlog.Checkpoint
	edge tlog.Frontier // of the entries that were followed
	good uint64        // entries up to which that is proven
	// blind: the tree had no proof of some place.
	blind bool
	// ended: all entries were looked at, the last one was not the signed one, and so the edge is of no use.
	ended bool
	// tiles are the hashes of the tiles that the last run has completed, if all of it holds.
	tiles []merkle.Hash
}

// prove returns the proven root of the first size entries, and the proof that it is one. errProof when there is none.
func (p *prefix) prove(ctx context.Context, size uint64) (merkle.Hash, []merkle.Hash, error) {
	if size == p.to.Size {
		return p.to.Root, nil, nil
	}
	root, proof, err := p.tree.Consistency(ctx, size, p.to.Size)
	if err == nil {
		err = merkle.VerifyConsistency(size, p.to.Size, root, p.to.Root, proof)
	}
	if isDamage(err) || errors.Is(err, merkle.ErrVerify) {
		err = fmt.Errorf("%w: %w", errProof, err)
	}
	return root, proof, err
}

// holds says whether a frontier is that of the signed ledger. errProof when there is no telling.
func (p *prefix) holds(ctx context.Context, f *tlog.Frontier) (bool, error) {
	if f.Size() == 0 {
		return true, nil
	}
	root, _, err := p.prove(ctx, f.Size())
	return err == nil && root == f.Root(), err
}

// jump makes the edge that of the first size entries, fewer than the checkpoint has, which were followed before or cannot be.
func (p *prefix) jump(ctx context.Context, size uint64) error {
	if size == 0 {
		p.edge, p.good = tlog.Frontier{}, 0
		return nil
	}
	root, proof, err := p.prove(ctx, size)
	if err != nil {
		return err
	}
	f, err := frontierOf(size, p.to.Size, root, proof)
	if err == nil {
		p.edge, p.good = *f, size
	}
	return err
}

// has says whether a leaf is the signed one of an entry. Without a proof it is not.
func (p *prefix) has(ctx context.Context, seq uint64, leaf *merkle.Hash) (bool, error) {
	q := prefix{tree: p.tree, to: p.to}
	err := q.jump(ctx, seq)
	ok := false
	if err == nil {
		q.edge.Append(*leaf)
		ok, err = q.holds(ctx, &q.edge)
	}
	if isUnproven(err) {
		err = nil
	}
	return ok, err
}

// frontierOf takes the frontier of the first from entries out of a consistency proof that was verified. Those of its hashes that stand
// on the left are that frontier's nodes, from the lowest on; a tree of a power of two has its root alone.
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
	if err == nil && f.Root() != root {
		err = errProof
	}
	return f, err
}
