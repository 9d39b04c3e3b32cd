package subject

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A RestoreResult counts the objects of a backup.
type RestoreResult struct {
	Restored int
	Rejected int // keys that the keyring does not open: corrupt ones, and those of another key store
}

// errRejected indicates that the keyring does not open a key of a backup.
var errRejected = errors.New("the key is corrupt or belongs to another key store")

// Restore adds a batch of objects of a backup to the key store. It skips erased keys, those of a lost
// store, and a keyring that is not newer than the store's. A key under a legal hold replaces the
// tombstones that the ledger has not recorded, so only an operator's command may call it. The keyring
// must be the first object of the first batch. The caller must call Sweep after the last batch, since
// an erasure may run concurrently.
func (k *Keys) Restore(ctx context.Context, objects ...Object) (RestoreResult, error) {
	return k.restoreBatch(ctx, objects, true)
}

// restoreBatch implements Restore. Unless isByOperator is set, it skips a held key that has a tombstone.
func (k *Keys) restoreBatch(ctx context.Context, objects []Object, isByOperator bool) (RestoreResult, error) {
	var restored, rejected atomic.Int64
	group, ctx := stepwise.NewGroup(ctx, maxRequests)
	d := k.store.newDestroyer(ctx)
	if isByOperator {
		d.beforeRestore = sync.OnceValue(func() error { return k.beforeRestore(ctx) })
	}

	for i, o := range objects {
		restore := func() error {
			isRestored, err := k.restoreObject(ctx, d, o, isByOperator)
			if errors.Is(err, errRejected) {
				rejected.Add(1)
				return nil
			}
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
	return RestoreResult{int(restored.Load()), int(rejected.Load())}, err
}

// restoreObject restores a keyring, a tombstone or a key. It returns errRejected for a key that the
// keyring does not open. A backup may be older than an erasure, and must not undo it.
func (k *Keys) restoreObject(ctx context.Context, d destroyer, o Object, isByOperator bool) (isRestored bool, err error) {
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

		// After a takeover, the former owner may still use the store, and would follow a tombstone.
		// Replay records the erasure in this ledger instead, unless the subject has a hold.
		if until, _ := k.owner.KeptUntil(time.Time{}); !until.IsZero() {
			if _, err := k.Replay(ctx, id.Subject, erasure.Status{Erased: id.Generation}); !errors.Is(err, ErrHold) {
				return true, unlessPending(err)
			}
			return false, nil
		}
		return true, d.putTombstone(ctx, id.Subject, id.Generation)
	}

	// The ledger has given up this key, and the current keyring could not open it.
	if k.ledger.Erasure().IsOfLostStore(id) {
		return false, nil
	}
	// putOrRepair overwrites a different copy, so the key must be authentic.
	if _, err = r.unwrapKey(id, o.Content); errors.Is(err, errOldKeyring) { // another member may have restored a newer one
		if r, err = k.reloadKeyring(ctx, k.ring.Load()); err != nil {
			return false, err
		}
		_, err = r.unwrapKey(id, o.Content)
	}
	if err != nil {
		return false, errRejected
	}

	// An erasure after the backup still counts.
	status, err := k.status(id.Subject)
	if err != nil || status.IsErased(id) {
		return false, err
	}

	// The store may have a tombstone that the ledger lacks. Sweep then destroys the key again, but
	// under a hold it would leave the key next to its tombstone. Such a key is restored only by
	// an operator's command.
	if status.Hold {
		switch v, err := k.store.inventory(ctx, id.Subject); {
		case err != nil:
			return false, err
		case id.Generation <= v.destroyed && isByOperator:
			return k.reviveHeldKey(ctx, d, id, o)
		case id.Generation <= v.destroyed:
			return false, nil
		}
	}
	return true, d.putOrRepair(ctx, o)
}

// reviveHeldKey restores a key that another cluster has destroyed although this ledger holds its
// subject, and deletes the tombstones that cover it. It skips the key in the wait after a takeover.
func (k *Keys) reviveHeldKey(ctx context.Context, d destroyer, id erasure.KeyID, o Object) (bool, error) {
	if until, notOwned := k.owner.KeptUntil(time.Time{}); notOwned == nil && !until.IsZero() {
		// No tombstone can be deleted yet, and an error would keep the backup's other keys missing.
		return false, nil
	}
	if err := d.permit(); err != nil { // the erasure may be that of the store's owner
		return false, err
	}
	if err := k.ledger.Barrier(ctx); err != nil {
		return false, err
	}
	if status, err := k.status(id.Subject); err != nil || !status.Hold || status.IsErased(id) {
		return false, err
	}
	if err := d.putOrRepair(ctx, o); err != nil {
		return false, err
	}
	for name, err := range k.store.list(ctx, subjectPrefix(id.Subject)) {
		if through, isTombstone, ok := parseObject(name); err == nil && ok && isTombstone && through.Generation >= id.Generation {
			err = d.delete(ctx, name)
		}
		if err != nil {
			return false, err
		}
	}
	return true, nil
}

// restoreKeyring stores the keyring of a backup if the store has none that is as new, and reports
// whether it did. It returns ErrInvalidBackup for the keyring of another key store.
func (k *Keys) restoreKeyring(ctx context.Context, d destroyer, o Object) (bool, error) {
	// Keys must not be restored to a store that other members cannot reach, or that would retain
	// them after an erasure.
	if err := k.checkStore(ctx); err != nil {
		return false, k.store.wrapError(err)
	}
	// A member that lags may not know the ledger's key store, and would accept another's keyring.
	if err := k.ledger.Barrier(ctx); err != nil {
		return false, err
	}

	// A missing or corrupt keyring is what the backup is for.
	current, err := k.readKeyring(ctx)
	if err != nil && !errors.Is(err, errNoKeyring) && !isCorrupt(err) {
		return false, err
	}

	// Keyring names sort by version, and a keyring has all earlier wrapping keys, so only a newer
	// one adds anything.
	isNeeded := current == nil || current.object() < o.Name
	if isNeeded {
		r, err := unwrapKeyring(k.master(), o.Name, o.Content)
		switch state := k.ledger.Erasure(); {
		case errors.Is(err, ErrNoMaster):
			return false, k.store.wrapError(err)
		case err != nil:
			return false, fmt.Errorf("%w: %w", ErrInvalidBackup, err)
		case state.Revision > 0 && state.Store != r.store:
			// Several stores can share a master key, so opening the keyring does not show whose it is.
			return false, ErrInvalidBackup
		case current != nil && current.store != r.store:
			// The keyring would supersede the one that opens this store's keys.
			return false, k.store.wrapError(errOtherStore)
		}
		if err := d.putOrRepair(ctx, o); err != nil {
			return false, err
		}
	}

	// A keyring that is not needed still shows whether the backup is that of this store. After a
	// store was lost and replaced, the check is skipped, because a backup of this ledger may have
	// the lost store's keyring.
	if !isNeeded && k.ledger.Erasure().LostThrough == 0 {
		r, err := unwrapKeyring(k.master(), o.Name, o.Content)
		isOfOtherStore := err == nil && r.store != current.store
		// An older keyring may need a retired master key, so a failure to open it shows nothing.
		// One with the current name must open, as the store's copy has.
		differsFromCurrent := err != nil && o.Name == current.object()
		if isOfOtherStore || differsFromCurrent {
			return false, ErrInvalidBackup
		}
	}

	// The ledger may predate its first subject, and reloadKeyring rejects a store that the ledger
	// has not recorded.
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

	if d.beforeRestore != nil {
		if err := d.beforeRestore(); err != nil {
			return err
		}
	}
	return d.store.put(ctx, o.Name, o.Content)
}

func isCorrupt(err error) bool {
	_, isInTransit := objstore.Temporary(err)
	return (errors.Is(err, objstore.ErrMismatch) && !isInTransit) || errors.As(err, new(*vfs.CorruptError))
}
