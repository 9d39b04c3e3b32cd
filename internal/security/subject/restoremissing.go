package subject

import (
	"context"
	"errors"
	"iter"
	"slices"
)

// RestoreMissing is like Restore for a whole backup, but skips the keys that the key store has or has
// destroyed, and runs Sweep if necessary. It changes nothing in a store that lacks nothing, so that
// store may be another cluster's.
func (k *Keys) RestoreMissing(ctx context.Context, backup iter.Seq2[Object, error]) (result RestoreResult, _ error) {
	has, err := OpenCopy(ctx, k.store.objects)
	if err != nil {
		return result, err
	}
	var batch []Object
	flush := func() error {
		r, err := k.restoreBatch(ctx, batch, false)
		result, batch = RestoreResult{result.Restored + r.Restored, result.Rejected + r.Rejected}, batch[:0]
		return err
	}
	for o, err := range backup {
		if err != nil {
			return result, err
		}
		if len(batch) == readBatch {
			if err := flush(); err != nil {
				return result, err
			}
		}
		if id, isTombstone, ok := parseObject(o.Name); ok && !isTombstone && k.ledger.Erasure().IsOfLostStore(id) {
			continue // its keyring is gone
		}
		if o.IsKeyring() && k.isKeyringOfLostStore(ctx, o) {
			continue
		}
		if !has.supersedes(o.Name) {
			batch = append(batch, o)
		}
	}
	if err := flush(); err != nil {
		return result, err
	}
	if _, err := k.keyring(ctx); err != nil || result.Restored == 0 { // the store may be another ledger's
		return result, err
	}
	// The node's readiness waits for this call, so the expiries are left to the leader's sweep.
	_, err = k.sweep(ctx, false)
	return result, err
}

// isKeyringOfLostStore reports whether the ledger has replaced a key store, and continues with a
// keyring of which o is no version.
func (k *Keys) isKeyringOfLostStore(ctx context.Context, o Object) bool {
	if k.ledger.Erasure().LostThrough == 0 {
		return false
	}
	current, err := k.keyring(ctx)
	if err != nil {
		return false
	}
	r, err := unwrapKeyring(k.master(), o.Name, o.Content)
	if errors.Is(err, ErrNoMaster) {
		return false
	}
	return err != nil || r.store != current.store
}

// supersedes reports whether a restore has no need for the named object, because c has it or a later
// one in its place.
func (c *Copy) supersedes(name string) bool {
	if isKeyringObject(name) {
		return c.HasKeyring() && slices.Max(c.keyrings) >= name
	}
	id, isTombstone, ok := parseObject(name)
	return ok && (c.IsErased(id) || (!isTombstone && c.Has(id)))
}
