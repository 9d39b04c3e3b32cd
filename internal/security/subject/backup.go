package subject

import (
	"context"
	"errors"
	"iter"

	"github.com/scribe-ledger/scribe/tier/objstore"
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
