package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Admit returns an error unless the archive's contents let this cluster become the store's owner
// without an operator. hasFormer reports whether another cluster has published there.
func (t *Daemon) Admit(ctx context.Context) (hasFormer bool, err error) {
	now, err := t.owner.readLatest(ctx)
	if err == nil {
		hasFormer, err = t.admitAfter(now)
	}
	if mayBeCorruptLatest(err) {
		return t.admitWithoutLatest(ctx, now, err)
	}
	if err != nil {
		return hasFormer, err
	}
	return hasFormer, t.checkClaim(ctx)
}

// admitWithoutLatest judges the archive by its newest manifest if `latest` is corrupt, and otherwise
// returns rejection. Without it, an owner whose members have all restarted could not resume, and so could
// never repair that object.
func (t *Daemon) admitWithoutLatest(ctx context.Context, now archive.Latest, rejection error) (hasFormer bool, _ error) {
	corrupt, err := t.owner.findCorruptLatest(ctx, now)
	if corrupt == nil {
		return false, cmp.Or(err, rejection)
	}
	if err := archive.CheckNewestManifest(ctx, t.opts.Store, t.host.Ledger()); err != nil {
		return false, err
	}
	return true, t.checkClaim(ctx) // The last publisher is unknown.
}

// admitAfter is the part of Admit that concerns the newest publication.
func (t *Daemon) admitAfter(now archive.Latest) (hasFormer bool, err error) {
	hasFormer = !now.Owner.Allows(t.host.ClusterID)
	if hasFormer && !t.host.MayTakeOver(&now) {
		return true, &archive.OwnerError{Store: t.opts.Store.Name(), Owner: now.Owner, Own: t.host.ClusterID}
	}
	// A partitioned region may have published more entries than the cluster that has replaced it.
	mayLackEntries := hasFormer && t.host.FailedOver
	if now.Version > 0 && !mayLackEntries {
		_, err = t.owner.checkExtends(now.Manifest, now.TreeSize, now.Root)
	}
	return hasFormer, err
}

// checkClaim returns an error unless the store is claimed for this ledger.
func (t *Daemon) checkClaim(ctx context.Context) error {
	has, err := archive.ReadIdentity(ctx, t.opts.Store)
	if errors.Is(err, objstore.ErrNotFound) {
		return fmt.Errorf("%w: %s has no %s", ownership.ErrUnprepared, t.opts.Store.Name(), objstore.LedgerName)
	}
	if err != nil {
		return err
	}
	if has.LedgerID != t.host.LedgerID {
		return &archive.ForeignError{Store: t.opts.Store.Name(), Has: has, Want: t.archiveIdentity()}
	}
	return nil
}

// CheckHandover returns an error if an operator cannot give the archive to this cluster. Without
// discard, this cluster's ledger, whose tree is given, must continue the newest publication.
func (t *Daemon) CheckHandover(ctx context.Context, tree archive.HashReader, discard bool) error {
	err := t.checkClaim(ctx)
	if errors.Is(err, ownership.ErrUnprepared) { // a publication identifies the ledger too
		if now, readErr := t.owner.readLatest(ctx); readErr != nil || now.Version > 0 {
			err = readErr
		}
	}
	if err != nil || discard {
		return err
	}
	err = archive.CheckContinues(ctx, t.opts.Store, t.history(tree))
	if !errors.As(err, new(*archive.ConflictError)) {
		return err
	}
	surplus, err := t.FindSurplus(ctx, tree)
	if err != nil {
		return err
	}
	if surplus.Entries == 0 {
		return &ownership.Error{Message: fmt.Sprintf("another cluster has published other segments of this ledger's entries in %s; "+
			"to replace them, which drops no entry, add --discard-former", t.opts.Store.Name())}
	}
	return &ownership.Error{Message: t.describeSurplus(surplus) + "; nothing was changed; run scribe doctor to keep them, " +
		"or add --discard-former to drop them"}
}

// A Surplus is the end of the newest publication that a ledger lacks.
type Surplus struct{ FirstSeq, Entries uint64 }

// FindSurplus compares the newest publication with this cluster's ledger, whose tree is given.
func (t *Daemon) FindSurplus(ctx context.Context, tree archive.HashReader) (Surplus, error) {
	now, err := t.owner.readLatest(ctx)
	if err != nil {
		return Surplus{}, err
	}
	shared, err := archive.CountShared(ctx, t.opts.Store, now, tree)
	if err != nil || shared == now.TreeSize {
		return Surplus{}, err
	}
	return Surplus{FirstSeq: shared, Entries: now.TreeSize - shared}, nil
}

// Fence reports whether the archive has another owner or history, and returns its last known surplus.
func (t *Daemon) Fence() (_ Surplus, isFenced bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.access.surplus, t.fencedOwner != ""
}

func (t *Daemon) describeSurplus(s Surplus) string {
	return fmt.Sprintf("the archive %s has %d entries that this ledger lacks, from seq %d on", t.opts.Store.Name(), s.Entries, s.FirstSeq)
}

// CompleteHandover makes this cluster the archive's publisher, once it owns the store. With discard,
// it first drops the publications that this cluster's ledger does not continue.
func (t *Daemon) CompleteHandover(ctx context.Context, tree archive.HashReader, discard bool) error {
	defer t.Reopen()
	if discard {
		if err := archive.Rewind(ctx, t.opts.Store, t.history(tree)); err != nil {
			return err
		}
	}
	_, err := archive.TakeOver(ctx, t.opts.Store, func(archive.Latest) string { return t.host.ClusterID })
	if errors.Is(err, archive.ErrNothingPublished) {
		return nil
	}
	return err
}

func (t *Daemon) history(tree archive.HashReader) archive.History {
	h := archive.History{Cluster: t.host.ClusterID, Tree: tree}
	for _, p := range t.host.Ledger().Placements() {
		h.Boundaries = append(h.Boundaries, p.FirstSeq)
	}
	return h
}

// Reopen ends the delays that followed earlier failures, because the store's owner has changed.
func (t *Daemon) Reopen() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.access.backoff = backoff{}
	t.sweep.endBackoff()
	t.Wake()
}
