package subject

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// An Object is a keyring, a wrapped key or a tombstone. Only a master key makes it readable.
type Object struct {
	Name    string `json:"name"`
	Content []byte `json:"content"`
}

// ErrInvalidBackup indicates that an object does not belong in the ledger's key store.
var ErrInvalidBackup = errors.New("this is not a backup of the ledger's key store")

// Backup yields the objects of the key store, without erased keys. It includes every key that a
// write had used before the call. A keyring precedes the keys that need it.
func (k *Keys) Backup(ctx context.Context) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		if err := k.backUp(ctx, func(o Object) bool { return yield(o, nil) }); err != nil {
			yield(Object{}, err)
		}
	}
}

func (k *Keys) backUp(ctx context.Context, yield func(Object) bool) error {
	if _, err := k.currentKeyring(ctx); err != nil {
		return err
	}
	ring, content, err := k.store.newestKeyring(ctx)
	if err != nil || !yield(Object{ring, content}) {
		return err
	}
	for name, err := range k.store.list(ctx, keysPrefix) {
		if err != nil {
			return err
		}
		isWanted, err := k.isWanted(name)
		if err == nil && isWanted {
			if content, err = k.store.get(ctx, name); err == nil && !yield(Object{name, content}) {
				return nil
			}
		}
		if err != nil && !errors.Is(err, objstore.ErrNotFound) {
			return err
		}
	}
	if newest, _, err := k.store.newestKeyring(ctx); err != nil || newest == ring {
		return err
	}
	return errors.New("the master key was rotated during the backup; repeat it")
}

// isWanted reports whether an object is a tombstone or a key that is not erased.
func (k *Keys) isWanted(object string) (bool, error) {
	id, isTombstone, ok := parseObject(object)
	if !ok || isTombstone {
		return ok, nil
	}
	status, err := k.status(id.Subject)
	return !status.IsErased(id), err
}

// Restore adds an object of a backup to the key store, unless it is an erased key or a keyring that
// is not newer than the store's. It reports false if it skips the object. The caller must restore
// the keyring first, and call Sweep at the end, since an erasure may run concurrently.
func (k *Keys) Restore(ctx context.Context, o Object) (isRestored bool, err error) {
	if isKeyringObject(o.Name) {
		return k.restoreKeyring(ctx, o)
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
		return true, k.store.put(ctx, o.Name, nil)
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
	return true, k.store.putOrRepair(ctx, o)
}

func (k *Keys) restoreKeyring(ctx context.Context, o Object) (bool, error) {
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
		if err := k.store.putOrRepair(ctx, o); err != nil {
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
// fails the store's checksum.
func (s *store) putOrRepair(ctx context.Context, o Object) error {
	if _, err := s.get(ctx, o.Name); isCorrupt(err) {
		if err := s.delete(ctx, o.Name); err != nil {
			return err
		}
	}
	return s.put(ctx, o.Name, o.Content)
}

func isCorrupt(err error) bool {
	return errors.Is(err, objstore.ErrMismatch) || errors.As(err, new(*vfs.CorruptError))
}
