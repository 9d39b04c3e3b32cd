package subject

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// After a takeover, the store keeps the keys that its former owner may need. An erasure of such a key
// stays pending, and leaves an order in the store in place of a tombstone. Unlike a tombstone, an order
// does not bind the former owner. It binds only readers that cannot pass a barrier, and a successor of
// the ledger until that has swept the store as its owner.

// Owner is a cluster's ownership of a key store that other clusters can reach.
type Owner interface {
	// Check returns an error unless the store shows now that this cluster owns it.
	Check(ctx context.Context) error
	// Refresh checks the ownership once, unless the last check is recent.
	Refresh(ctx context.Context)
	// IsRejection reports whether an error of Options.CheckWrite shows that this cluster only reads.
	IsRejection(err error) bool
	// KeptUntil returns the time until which the store keeps an object that was written at the given
	// time, or zero if it does not. The zero argument stands for the oldest object. It sends no request,
	// and fails unless this cluster owned the store at the last check.
	KeptUntil(written time.Time) (time.Time, error)
	// Deadline returns the time after which an erased key is destroyed even if the store keeps it.
	Deadline(key erasure.KeyID) (time.Time, error)
	Now() time.Time
	// Successor returns the cluster's ID if a restore, a recovery or a failover created the cluster,
	// and otherwise "".
	Successor() string
}

// soleOwner is the Owner of a store that is never taken over.
type soleOwner struct{ *store }

func (o soleOwner) Check(ctx context.Context) error         { return o.checkDestroy(ctx) }
func (soleOwner) Refresh(context.Context)                   {}
func (soleOwner) IsRejection(error) bool                    { return true }
func (soleOwner) KeptUntil(time.Time) (time.Time, error)    { return time.Time{}, nil }
func (soleOwner) Deadline(erasure.KeyID) (time.Time, error) { return time.Time{}, nil }
func (soleOwner) Now() time.Time                            { return time.Now() }
func (soleOwner) Successor() string                         { return "" }

// keptKeys are the erased keys of a subject that must not be destroyed yet.
type keptKeys struct {
	keys     []erasure.KeyID
	until    time.Time // when the last of them is destroyed
	deadline time.Time // the earliest Owner.Deadline
}

// findKept examines the keys in v up to and including a generation.
func (k *Keys) findKept(ctx context.Context, v *inventory, through uint32) (kept keptKeys, _ error) {
	for _, key := range v.keys {
		if key.Generation > through || key.Generation <= v.destroyed {
			continue
		}
		o, err := k.store.head(ctx, keyObject(key))
		if errors.Is(err, objstore.ErrNotFound) {
			continue
		} else if err != nil && !isCorrupt(err) {
			return kept, err
		}
		until, err := k.owner.KeptUntil(o.Modified)
		if err != nil {
			return kept, k.store.wrapError(err)
		}
		deadline, err := k.owner.Deadline(key)
		if err != nil {
			return kept, err
		}
		if until.IsZero() || !k.owner.Now().Before(deadline) {
			continue
		}
		kept.keys = append(kept.keys, key)
		if kept.deadline.IsZero() { // older generations come first
			kept.deadline = deadline
		}
		if deadline.Before(until) {
			until = deadline
		}
		if until.After(kept.until) {
			kept.until = until
		}
	}
	return kept, nil
}

// isKeeping reports whether the store keeps objects for a former owner, or may do so.
func (k *Keys) isKeeping() bool {
	until, err := k.owner.KeptUntil(time.Time{})
	return err != nil || !until.IsZero()
}

// postponeIfKept returns a *PendingError if the store keeps a key that the status erases. It then
// writes the orders, and deletes the other erased keys. The caller must have checked the ownership.
func (k *Keys) postponeIfKept(ctx context.Context, id erasure.SubjectID, ordered erasure.Status) error {
	if !k.isKeeping() {
		return nil
	}
	v, err := k.store.inventory(ctx, id)
	if err != nil {
		return err
	}
	kept, err := k.findKept(ctx, v, ordered.Erased)
	if err != nil || len(kept.keys) == 0 {
		return err
	}
	// A reader looks for the order of its key's generation, and the sweep needs that of the last.
	for _, key := range append(kept.keys, erasure.KeyID{Generation: ordered.Erased}) {
		if slices.Contains(v.orders, key.Generation) {
			continue
		}
		if err := k.store.put(ctx, orderObject(id, key.Generation), nil); err != nil {
			return err
		}
		v.orders = append(v.orders, key.Generation)
	}
	for _, key := range v.keys {
		if ordered.IsErased(key) && !slices.Contains(kept.keys, key) {
			if err := k.store.deleteUnchecked(ctx, keyObject(key)); err != nil {
				return err
			}
		}
	}
	k.postponed.Store(id, kept.deadline)
	if status, err := k.status(id); err != nil || status != ordered { // Forget may have come first
		k.postponed.Delete(id)
	}
	return &PendingError{Until: kept.until}
}

// checkAdoption returns an error if a cluster that may have lost the store would encrypt with a key of
// its successor. The store does not keep such a key.
func (k *Keys) checkAdoption(ctx context.Context, key erasure.KeyID) error {
	k.owner.Refresh(ctx)
	if _, err := k.owner.KeptUntil(time.Time{}); isOutage(err) {
		// The store has just listed the key, but the last check still dates from the outage, during which
		// another cluster may have taken over.
		if err := k.owner.Check(ctx); isOutage(err) {
			return k.store.wrapError(err)
		}
	}

	if until, notOwned := k.owner.KeptUntil(time.Time{}); until.IsZero() || notOwned == nil {
		return nil
	}
	o, err := k.store.head(ctx, keyObject(key))
	if until, _ := k.owner.KeptUntil(o.Modified); err != nil || !until.IsZero() {
		return err
	}
	return k.store.permitWrite(ctx)
}

// isPostponed reports whether a pending erasure is known to have no work yet. It sends no request.
func (k *Keys) isPostponed(id erasure.SubjectID) bool {
	deadline, ok := k.postponed.Load(id)
	return ok && k.isKeeping() && k.owner.Now().Before(deadline.(time.Time))
}

// followsOrders reports whether orders bind this cluster.
func (k *Keys) followsOrders(ctx context.Context) (bool, error) {
	if k.owner.Successor() == "" || k.hasSwept.Load() {
		return false, nil
	}
	hasSwept, err := k.store.has(ctx, sweptPrefix+k.owner.Successor())
	if hasSwept {
		k.hasSwept.Store(true)
	}
	return !hasSwept && err == nil, err
}

// applyOrders makes the newest order in v count as a tombstone, if the status lacks it and orders bind
// this cluster.
func (k *Keys) applyOrders(ctx context.Context, v *inventory, s erasure.Status) error {
	if v.ordered() <= max(s.Erased, v.destroyed) {
		return nil
	}
	follows, err := k.followsOrders(ctx)
	if follows {
		v.destroyed = v.ordered()
	}
	return err
}

// checkOrder returns a *MissingKeyError if an order keeps a reader from using a key.
func (k *Keys) checkOrder(ctx context.Context, id erasure.KeyID, isCurrent bool) error {
	if isCurrent {
		if follows, err := k.followsOrders(ctx); !follows {
			return err
		}
		if status, err := k.status(id.Subject); err != nil || status.Hold {
			return err
		}
	}
	isOrdered, err := k.store.has(ctx, orderObject(id.Subject, id.Generation))
	if isOrdered {
		return &MissingKeyError{Key: id, IsDestroyed: true}
	}
	return err
}

// FindForeignOrders returns up to limit subjects whose orders this cluster would withdraw as the store's
// owner. It lists the whole store if that keeps keys.
func (k *Keys) FindForeignOrders(ctx context.Context, limit int) (ids []erasure.SubjectID, _ error) {
	if until, _ := k.owner.KeptUntil(time.Time{}); until.IsZero() {
		return nil, nil
	}
	if follows, err := k.followsOrders(ctx); follows || err != nil {
		return nil, err
	}
	for v, err := range k.store.inventories(ctx, keysPrefix) {
		if err != nil || len(ids) == limit {
			return ids, err
		}
		if v.ordered() <= v.destroyed {
			continue
		}
		if s, err := k.status(v.subject); err != nil {
			return nil, err
		} else if v.ordered() > s.Erased {
			ids = append(ids, v.subject)
		}
	}
	return ids, nil
}

// withdrawOrders deletes the orders in v that the ledger does not record, and reports whether there
// were any. They are those of a cluster from which this one has taken the store back, and would bind
// this ledger's successors and archive readers.
func (k *Keys) withdrawOrders(ctx context.Context, v *inventory) (isWithdrawn bool, _ error) {
	if err := k.owner.Check(ctx); err != nil {
		return false, nil // the orders are the owner's
	}
	if err := k.ledger.Barrier(ctx); err != nil { // another member may have written them
		return false, err
	}
	s, err := k.status(v.subject)
	for _, generation := range v.orders {
		if err == nil && generation > s.Erased {
			isWithdrawn, err = true, k.store.deleteUnchecked(ctx, orderObject(v.subject, generation))
		}
	}
	return isWithdrawn, err
}
