package subject

import (
	"context"
	"fmt"
)

// RotateMaster wraps the keyring with the first master key, and deletes the keyrings that other
// master keys can open. Those other master keys cannot decrypt subject keys that are created
// afterwards, even with a backup of the store. It returns the keyring's new version.
//
// If the first master key already wraps the keyring, RotateMaster completes an interrupted rotation
// or returns ErrSameMaster. Reporting success without a rotation would lead the operator to discard
// the key that is in use.
func (k *Keys) RotateMaster(ctx context.Context) (version int, err error) {
	if _, err := k.currentKeyring(ctx); err != nil {
		return 0, err
	}
	d := k.store.newDestroyer(ctx)
	if err := d.permit(); err != nil {
		return 0, err
	}
	master, err := k.awaitMaster(ctx)
	if err != nil {
		return 0, err
	}
	// A key that is only in memory would not open the new keyring after a restart.
	isFirstFailing := k.service != nil && k.service.IsFirstKeyFailing()
	if isFirstFailing || !master.CanWrap() {
		return 0, k.store.wrapError(errNoFirstMaster)
	}
	object, content, err := k.store.newestKeyring(ctx)
	if err != nil {
		return 0, err
	}
	r, err := k.reloadKeyring(ctx, k.ring.Load())
	if err != nil {
		return 0, err
	}
	if _, err := unwrapKeyring(&MasterKeys{keys: master.keys[:1]}, object, content); err != nil {
		if err := k.checkRotation(ctx); err != nil {
			return 0, k.store.wrapError(err)
		}
		r = r.rotated()
		if err := k.putKeyring(ctx, r, master); err != nil {
			return 0, fmt.Errorf("write the new keyring: %w", err)
		}
		k.ring.Store(&loadedKeyring{r, master, k.store.now().Add(cacheTTL)})
	}
	switch deleted, err := d.deleteKeyringsBefore(ctx, r.object()); {
	case err != nil:
		return 0, fmt.Errorf("delete the old keyring: %w", err)
	case deleted == 0 && r.object() == object:
		return 0, ErrSameMaster
	}
	return len(r.wrapping), nil
}

func (d destroyer) deleteKeyringsBefore(ctx context.Context, newest string) (deleted int, _ error) {
	for object, err := range d.store.list(ctx, keyringPrefix) {
		if err != nil {
			return 0, err
		}
		if isKeyringObject(object) && object < newest {
			err = d.delete(ctx, object)
			deleted++
			if err != nil {
				return 0, err
			}
		}
	}
	return deleted, nil
}

// CheckMaster returns an error unless the current master keys open the ledger's key store. It reads
// the store only if they were reloaded, or the keyring is due to be read again.
func (k *Keys) CheckMaster(ctx context.Context) error {
	if k.ledger.Erasure().Revision == 0 || k.IsOpen() {
		return nil
	}
	_, err := k.reloadKeyring(ctx, k.ring.Load())
	return err
}

// IsOpen reports whether the current master keys have recently opened the ledger's key store.
func (k *Keys) IsOpen() bool {
	r := k.ring.Load()
	return r != nil && !k.isLost.Load() && r.master == k.master() && r.store == k.ledger.Erasure().Store && k.store.now().Before(r.expires)
}
