package subject

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A Description is what the ledger and the key store know about a subject.
type Description struct {
	erasure.Status
	LiveKeys int // keys that are not erased
}

// Describe returns the current description of a subject, or ErrUnknown.
func (k *Keys) Describe(ctx context.Context, id erasure.SubjectID) (d Description, err error) {
	if _, err := k.currentKeyring(ctx); err != nil {
		return d, err
	}
	if d.Status, err = k.status(id); err != nil {
		return d, err
	}
	v, err := k.knownInventory(ctx, id, d.Status)
	if err == nil {
		d.LiveKeys = len(slices.DeleteFunc(slices.DeleteFunc(v.keys, d.IsErased), k.ledger.Erasure().IsOfLostStore))
	}
	return d, err
}

// FindErased reports for each name whether its subject was ever erased.
func (k *Keys) FindErased(ctx context.Context, names []string) ([]bool, error) {
	erased := make([]bool, len(names))
	if !k.ledger.Erasure().HasStatuses() { // the store may have no keyring yet
		return erased, nil
	}
	r, err := k.keyring(ctx)
	if err != nil {
		return nil, err
	}
	var group errgroup.Group
	group.SetLimit(maxRequests) // A status can be in a cold segment.
	for i, name := range names {
		group.Go(func() error {
			id, _ := r.identify(name)
			status, err := k.status(id)
			erased[i] = status.Erased > 0
			return err
		})
	}
	return erased, group.Wait()
}

// knownInventory is like tracedInventory, but accepts any ID that may be from a lost key store.
func (k *Keys) knownInventory(ctx context.Context, id erasure.SubjectID, s erasure.Status) (*inventory, error) {
	if k.ledger.Erasure().LostThrough > 0 {
		return k.store.inventory(ctx, id)
	}
	return k.tracedInventory(ctx, id, s)
}

// tracedInventory returns ErrUnknown for a subject that has left no trace in the ledger or the
// store. Its name was probably mistyped, so an erasure or a hold must not appear to succeed.
func (k *Keys) tracedInventory(ctx context.Context, id erasure.SubjectID, s erasure.Status) (*inventory, error) {
	v, err := k.store.inventory(ctx, id)
	if err != nil || len(v.keys) > 0 || v.destroyed > 0 || s != (erasure.Status{}) {
		return v, err
	}
	if hasLostKey, err := k.ledger.HasLossMarker(id.LossMarker()); err != nil || hasLostKey {
		return v, err
	}
	if hidden, err := k.store.hiddenKeys(ctx, id); err != nil || len(hidden) > 0 {
		return v, err
	}
	return nil, ErrUnknown
}

// Erase erases every value that was written for a subject before the call, and returns once the
// completion is recorded. If it returns ErrHold or ErrUnknown, it has changed nothing. After
// another error, the erasure may have been ordered, and then Resume completes it.
//
// Each call erases one more generation, even if that generation has no key. The store may have lost
// the key, and a restore must not bring it back.
func (k *Keys) Erase(ctx context.Context, id erasure.SubjectID) (erasure.Status, error) {
	if err := k.store.permitWrite(ctx); err != nil {
		return erasure.Status{}, err
	}
	if _, err := k.update(ctx, id, func(s erasure.Status) (erasure.Status, error) {
		v, err := k.knownInventory(ctx, id, s)
		if err == nil {
			s.Erased = v.liveGeneration(s, k.ledger.Erasure())
		}
		return s, err
	}); err != nil {
		return erasure.Status{}, err
	}
	return k.complete(ctx, id)
}

// Replay advances a subject's status to the status other, which another copy of the ledger has
// recorded. It never releases a hold, and returns ErrHold if a hold prevents the erasure. It
// returns ErrUnknown if neither the ledger nor the store has had a subject.
func (k *Keys) Replay(ctx context.Context, id erasure.SubjectID, other erasure.Status) (erasure.Status, error) {
	if k.ledger.Erasure().Revision == 0 { // the ledger may be older than the store
		if _, err := k.readKeyring(ctx); errors.Is(err, errNoKeyring) {
			return erasure.Status{}, ErrUnknown
		}
		if err := k.adoptStore(ctx); err != nil {
			return erasure.Status{}, err
		}
	}
	if _, err := k.update(ctx, id, func(s erasure.Status) (erasure.Status, error) {
		if other.Erased > s.Erased {
			if err := k.permitErasure(ctx, id, other.Erased); err != nil {
				return s, err
			}
		}
		s.Erased, s.Hold = max(s.Erased, other.Erased), s.Hold || other.Hold
		return s, nil
	}); err != nil {
		return erasure.Status{}, err
	}
	return k.complete(ctx, id)
}

// permitErasure returns an error if an erasure must change the store, and this cluster may not.
func (k *Keys) permitErasure(ctx context.Context, id erasure.SubjectID, through uint32) error {
	if v, err := k.store.inventory(ctx, id); err != nil || v.destroyed >= through {
		return err
	}
	return k.store.permitWrite(ctx)
}

// SetHold places or releases a legal hold. It can return ErrUnknown.
func (k *Keys) SetHold(ctx context.Context, id erasure.SubjectID, hold bool) (erasure.Status, error) {
	return k.update(ctx, id, func(s erasure.Status) (_ erasure.Status, err error) {
		if s == (erasure.Status{}) {
			_, err = k.knownInventory(ctx, id, s)
		}
		s.Hold = hold
		return s, err
	})
}

// Resume completes the erasures that are pending.
func (k *Keys) Resume(ctx context.Context) error {
	for _, id := range k.ledger.Erasure().Pending {
		if _, err := k.complete(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// complete destroys a subject's erased keys and records their destruction in the ledger.
func (k *Keys) complete(ctx context.Context, id erasure.SubjectID) (erasure.Status, error) {
	ordered, err := k.status(id)
	if err != nil || ordered.Erased == 0 {
		return ordered, err
	}
	// Deleting from an unmounted or foreign store would succeed, and destroy nothing.
	if _, err := k.reloadKeyring(ctx, k.ring.Load()); err != nil {
		return ordered, err
	}
	if _, canVersion := k.store.objects.(objstore.Versioning); canVersion { // its versions must be deletable
		if err := k.WithProbe(ctx, func(*Probe) error { return nil }); err != nil {
			return ordered, k.store.wrapError(err)
		}
	}
	if err := k.store.newDestroyer(ctx).destroy(ctx, id, ordered.Erased); err != nil {
		return ordered, err
	}
	if err := k.checkStore(ctx); err != nil { // other members may have copies of the store
		return ordered, k.store.wrapError(err)
	}
	return k.update(ctx, id, func(s erasure.Status) (erasure.Status, error) {
		s.Destroyed = max(s.Destroyed, ordered.Erased)
		return s, nil
	})
}

// update replaces a subject's current status with the result of change, which it calls again if
// another change is applied first.
func (k *Keys) update(ctx context.Context, id erasure.SubjectID, change func(erasure.Status) (erasure.Status, error),
) (erasure.Status, error) {
	for {
		if _, err := k.currentKeyring(ctx); err != nil {
			return erasure.Status{}, err
		}
		revision := k.ledger.Erasure().Revision
		old, err := k.status(id)
		if err != nil {
			return old, err
		}
		next, err := change(old)
		switch {
		case err != nil || next == old:
			return old, err
		case !next.CanFollow(old):
			return old, ErrHold
		}
		if err := k.ledger.ChangeErasure(ctx, erasure.Change{Revision: revision, Subject: id, Status: next}); !errors.Is(err, erasure.ErrStale) {
			return next, err
		}
	}
}
