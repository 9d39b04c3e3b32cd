package node

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// TakeStores makes this cluster the owner of its archive and its key store, whoever owns them. With
// discardFormer, it also gives up what only former owners need: their objects can then be deleted,
// and their publications that contradict this ledger are dropped.
//
// It returns a *nodeapi.ChangeError, a *nodeapi.Unavailable or a store's error, and can be repeated
// after any of them. In manual mode, it may be called only on the leader.
func (n *Node) TakeStores(ctx context.Context, discardFormer bool) ([]nodeapi.StoreOwner, error) {
	err := n.takeStores(ctx, discardFormer)
	return n.owners.status(), asConflict(err)
}

// maxForeignErasures limits the subjects that InspectStores lists.
const maxForeignErasures = 10_000

// InspectStores returns the owner of each store, and the entries and erasures that TakeStores would
// drop now. It returns the same errors.
func (n *Node) InspectStores(ctx context.Context) (out nodeapi.StoreInspection, _ error) {
	out.Stores = n.owners.status()
	if n.owners.archive != nil {
		surplus, err := n.tier.FindSurplus(ctx, currentTree{ctx, n})
		if err != nil {
			return out, asConflict(err)
		}
		out.Stores[0].SurplusFrom, out.Stores[0].SurplusEntries = surplus.FirstSeq, surplus.Entries // the archive comes first
	}
	if n.owners.keys == nil {
		return out, nil
	}
	_ = n.owners.keys.Check(ctx) // a follower may not know of the takeover yet
	ids, err := n.subjects.FindForeignOrders(ctx, maxForeignErasures)
	for _, id := range ids {
		out.ForeignErasures = append(out.ForeignErasures, id.String())
	}
	return out, err
}

func asConflict(err error) error {
	if errors.As(err, new(*ownership.Error)) || errors.As(err, new(*archive.ForeignError)) || errors.Is(err, ownership.ErrUnprepared) {
		return &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: err.Error()}
	}
	return err
}

func (n *Node) takeStores(ctx context.Context, discardFormer bool) error {
	tree := currentTree{ctx, n}
	if !n.opts.Manual {
		if err := n.Barrier(ctx); err != nil {
			return err
		}
	}
	if n.owners.archive != nil {
		if err := n.tier.CheckHandover(ctx, tree, discardFormer); err != nil {
			return err
		}
	}
	if err := n.pauseExpiryForTakeover(ctx); err != nil {
		return err
	}
	for _, k := range n.owners.all {
		if err := k.Take(ctx, discardFormer); err != nil {
			return err
		}
		n.opts.Logger.Warn("took a store on an operator's command", "kind", k.Kind(), "store", k.StoreName(), "discard_former", discardFormer)
	}
	if n.owners.archive != nil {
		return n.tier.CompleteHandover(ctx, tree, discardFormer)
	}
	return nil
}

// currentTree is the ledger tree, with everything that the leader may have published. A follower
// would otherwise take its own cluster's newest publication for another history.
type currentTree struct {
	ctx context.Context
	n   *Node
}

func (t currentTree) RootAt(size uint64) (merkle.Hash, error) {
	return readCurrent(t, func() (merkle.Hash, error) { return t.n.ledger.RootAt(size) })
}

func (t currentTree) TileHashes(tile merkle.Tile) ([]merkle.Hash, error) {
	return readCurrent(t, func() ([]merkle.Hash, error) { return t.n.ledger.TileHashes(tile) })
}

// readCurrent calls read, and calls it again after a barrier if the tree was too short.
func readCurrent[T any](t currentTree, read func() (T, error)) (T, error) {
	v, err := read()
	if !errors.Is(err, merkle.ErrRange) || t.n.status.Load().Role == raft.Leader {
		return v, err
	}
	if err := t.n.Barrier(t.ctx); err != nil {
		return v, err
	}
	return read()
}
