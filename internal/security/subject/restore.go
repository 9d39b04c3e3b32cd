package subject

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// Restore adds a batch of objects of a backup to the key store, and returns how many it did not skip.
// It skips erased keys, those of a lost store, and a keyring that is not newer than the store's. The keyring must be the
// first object of the first batch. The caller must call Sweep after the last batch, since an erasure
// may run concurrently.
func (k *Keys) Restore(ctx context.Context, objects ...Object) (int, error) {
	var restored atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxRequests)
	d := k.store.newDestroyer(ctx)
	for i, o := range objects {
		restore := func() error {
			isRestored, err := k.restoreObject(ctx, d, o)
			if isRestored && err == nil {
				restored.Add(1)
			}
			return err
		}
		if i > 0 {
			group.Go(restore)
		} else if err := restore(); err != nil {
			group.Go(func() error { return err })
			break
		}
	}
	err := group.Wait()
	return int(restored.Load()), err
}

func (k *Keys) restoreObject(ctx context.Context, d destroyer, o Object) (isRestored bool, err error) {
	if isKeyringObject(o.Name) {
		return k.restoreKeyring(ctx, d, o)
	}
	id, isTombstone, ok := parseObject(o.Name)
	if !ok {
		return false, fmt.Errorf("%w: it has an object named %.100q", ErrInvalidBackup, o.Name)
	}
	r, err := k.keyring(ctx)
	if err != nil {
		return false, err
	}
	if isTombstone {
		if _, err := k.store.get(ctx, o.Name); !errors.Is(err, objstore.ErrNotFound) {
			return true, err
		}
		return true, d.putTombstone(ctx, id.Subject, id.Generation)
	}
	if k.ledger.Erasure().IsOfLostStore(id) {
		return false, nil
	}
	if _, err := r.unwrapKey(id, o.Content); err != nil {
		return false, fmt.Errorf("%w: %w", ErrInvalidBackup, err)
	}
	status, err := k.status(id.Subject)
	if err != nil || status.IsErased(id) {
		return false, err
	}
	if status.Hold { // Sweep would leave the key next to its tombstone
		if v, err := k.store.inventory(ctx, id.Subject); err != nil || id.Generation <= v.destroyed {
			return false, err
		}
	}
	return true, d.putOrRepair(ctx, o)
}

func (k *Keys) restoreKeyring(ctx context.Context, d destroyer, o Object) (bool, error) {
	if err := k.checkStore(ctx); err != nil {
		return false, k.store.wrapError(err)
	}
	if err := k.ledger.Barrier(ctx); err != nil {
		return false, err
	}
	current, err := k.readKeyring(ctx)
	if err != nil && !errors.Is(err, errNoKeyring) && !isCorrupt(err) {
		return false, err
	}
	isNeeded := current == nil || current.object() < o.Name // a keyring has all earlier wrapping keys
	if isNeeded {
		r, err := unwrapKeyring(k.master(), o.Name, o.Content)
		switch state := k.ledger.Erasure(); {
		case err != nil:
			return false, fmt.Errorf("%w: %w", ErrInvalidBackup, err)
		case state.Revision > 0 && state.Store != r.store:
			return false, ErrInvalidBackup
		case current != nil && current.store != r.store:
			return false, k.store.wrapError(errOtherStore)
		}
		if err := d.putOrRepair(ctx, o); err != nil {
			return false, err
		}
	}
	if err := k.adoptStore(ctx); err != nil {
		return false, err
	}
	_, err = k.reloadKeyring(ctx, k.ring.Load())
	return isNeeded, err
}

// putOrRepair puts an object that the caller has authenticated. It overwrites an existing copy that
// is corrupt.
func (d destroyer) putOrRepair(ctx context.Context, o Object) error {
	switch content, err := d.store.get(ctx, o.Name); {
	case err == nil && bytes.Equal(content, o.Content):
		return d.store.sync(ctx, o.Name)
	case isCorrupt(err), err == nil && !isKeyringObject(o.Name): // a key has only one valid content
		if err := d.delete(ctx, o.Name); err != nil {
			return err
		}
	}
	return d.store.put(ctx, o.Name, o.Content)
}

func isCorrupt(err error) bool {
	_, isInTransit := objstore.Temporary(err)
	return errors.Is(err, objstore.ErrMismatch) && !isInTransit || errors.As(err, new(*vfs.CorruptError))
}
