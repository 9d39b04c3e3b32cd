package client

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// All parts of a verified list must describe one state of one history. Within a call, the pin ensures
// that: the first proof moves it past the list's state, and every later proof must cover it. A call that
// continues another one has no such pin, so a proxy could answer it with proofs that were true of an
// older state, or hide that the cursor is from a history that a restore has lost. Each proven part of
// such a list therefore passes checkpointAcceptor.admitPart before the caller sees it.

// A continuation is what an earlier call has fixed for a list. The zero value fixes nothing.
type continuation struct {
	size   uint64            // of the list's state; 0 for a feed, which has none
	anchor position.Position // must be in the history
	origin string            // under which the anchor is proven; empty until then
}

// admitPart returns an error unless a proven part of a list belongs to the state and the history that the
// list continues, if any. The part covers the first size entries, and was requested up to bound unless
// that is 0.
func (ca *checkpointAcceptor) admitPart(ctx context.Context, via sender, size, bound uint64) error {
	k := via.continued
	if k == nil {
		return nil
	}
	if want := limitTo(k.size, bound); size < want {
		// This is no violation, because the server may lag, and anyone can forge a cursor.
		return fmt.Errorf("%w: the cursor continues a list of %d entries, but the server has proven only %d; "+
			"repeat the call once the server has caught up", ErrInconclusive, want, size)
	}
	return ca.proveAnchor(ctx, via, k)
}

// proveAnchor proves that the pinned history has the anchor of k. That takes a request only in a ledger
// that was restored or has failed over, because any other has had only one history.
func (ca *checkpointAcceptor) proveAnchor(ctx context.Context, via sender, k *continuation) (err error) {
	pin := ca.history.pinned()
	if k.anchor.Size == 0 || k.origin == pin.Origin || !sign.IsSuccessor(pin.Origin) {
		return nil
	}
	if pin.Size < k.anchor.Size {
		pin, err = ca.fetchCurrent(ctx, via.throughLeader())
		if err != nil {
			return err
		}
	}
	if pin.Size < k.anchor.Size {
		return fmt.Errorf("%w: the list continues after entry %d, but the server has only %d entries; "+
			"it lags, or the ledger has lost that entry", ErrInconclusive, k.anchor.Size-1, pin.Size)
	}
	seq := k.anchor.Size - 1
	leaf, err := via.proveLeaf(ctx, seq, pin)
	if err != nil {
		return fmt.Errorf("proving the position at which the list continues: %w", err)
	}
	if position.After(seq, leaf) != k.anchor {
		return &Error{Endpoint: via.d.describe(), Status: http.StatusConflict, Code: CodeHistoryChanged,
			Detail: fmt.Sprintf("its proof shows that the position belongs to another history: entry %d is now a different entry", seq)}
	}
	k.origin = pin.Origin
	return nil
}

// proveLeaf returns the leaf hash of an entry under a checkpoint. It takes the hash from a consistency
// proof, which every access key may request for any entry. See docs/reference/format/cursor.md.
func (via sender) proveLeaf(ctx context.Context, seq uint64, under tlog.Checkpoint) (merkle.Hash, error) {
	if under.Size == 1 {
		return under.Root, nil
	}
	from := splitNextTo(seq, under.Size)
	fromRoot, proof, err := via.fetchConsistencyWithRoot(ctx, from, under.Size)
	if err != nil {
		return merkle.Hash{}, err
	}
	return leafInConsistency(seq, fromRoot, proof, under)
}

// splitNextTo returns the size from which a consistency proof has the leaf hash of seq.
func splitNextTo(seq, size uint64) uint64 { return min(seq|1, size-1) }

// leafInConsistency returns the leaf hash of seq from the consistency proof that starts at splitNextTo.
// Such a proof consists of that leaf and its inclusion proof.
func leafInConsistency(seq uint64, fromRoot merkle.Hash, proof []merkle.Hash, under tlog.Checkpoint) (merkle.Hash, error) {
	from := splitNextTo(seq, under.Size)
	nodes := slices.Clone(proof)
	if isWholeSubtree := from&(from-1) == 0; isWholeSubtree {
		nodes = slices.Insert(nodes, 0, fromRoot) // The proof omits what its verifier usually has.
	}
	if len(nodes) < 2 {
		return merkle.Hash{}, invalidProof("history", "the consistency proof is too short")
	}
	if isAfterSplit := seq == from; isAfterSplit {
		nodes[0], nodes[1] = nodes[1], nodes[0]
	}
	if err := merkle.VerifyInclusion(nodes[0], seq, under.Size, nodes[1:], under.Root); err != nil {
		return merkle.Hash{}, invalidProof("history", "%w", err)
	}
	return nodes[0], nil
}
