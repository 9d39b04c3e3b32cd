package tier

import (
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
	now, err := t.readLatest(ctx)
	if err != nil {
		return false, err
	}
	hasFormer = !now.Owner.Allows(t.host.ClusterID)
	if hasFormer && !t.host.MayTakeOver(&now) {
		return true, &archive.OwnerError{Store: t.opts.Store.Name(), Owner: now.Owner, Own: t.host.ClusterID}
	}
	// A partitioned region may have published more entries than the cluster that has replaced it.
	if now.Version > 0 && !(hasFormer && t.host.FailedOver) {
		if _, err := t.checkExtends(now.Manifest, now.TreeSize, now.Root); err != nil {
			return hasFormer, err
		}
	}
	return hasFormer, t.checkClaim(ctx)
}

// checkClaim returns an error unless the store is claimed for this ledger.
func (t *Daemon) checkClaim(ctx context.Context) error {
	has, err := archive.ReadIdentity(ctx, t.opts.Store)
	if errors.Is(err, objstore.ErrNotFound) {
		return fmt.Errorf("%w: %s has no %s", ownership.ErrUnprepared, t.opts.Store.Name(), objstore.LedgerName)
	}
	if err == nil && has.LedgerID != t.host.LedgerID {
		err = &archive.ForeignError{Store: t.opts.Store.Name(), Has: has, Want: t.archiveIdentity()}
	}
	return err
}

// CheckHandover returns an error if an operator cannot give the archive to this cluster. Without
// discard, this cluster's ledger, whose tree is given, must continue the newest publication.
func (t *Daemon) CheckHandover(ctx context.Context, tree archive.HashReader, discard bool) error {
	err := t.checkClaim(ctx)
	if errors.Is(err, ownership.ErrUnprepared) { // a publication identifies the ledger too
		if now, readErr := t.readLatest(ctx); readErr != nil || now.Version > 0 {
			err = readErr
		}
	}
	if err != nil || discard {
		return err
	}
	err = archive.CheckContinues(ctx, t.opts.Store, t.history(tree))
	if conflict, ok := errors.AsType[*archive.ConflictError](err); ok {
		return &ownership.Error{Message: fmt.Sprintf("another cluster has published %d entries in %s, which this cluster cannot "+
			"continue; to drop what only that cluster has published, add --discard-former", conflict.Size, conflict.Store)}
	}
	return err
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
	t.access.backoff, t.sweep.backoff = backoff{}, backoff{}
	t.Wake()
}
