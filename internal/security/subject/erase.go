package subject

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// completeTimeout limits one attempt of Resume to complete one erasure.
const completeTimeout = time.Minute

// A Description is what the ledger and the key store know about a subject.
type Description struct {
	erasure.Status
	LiveKeys int // keys that are not erased
	// KeptUntil is when the keys of a pending erasure will be destroyed, if the store keeps them.
	KeptUntil time.Time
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
	if err != nil {
		return d, err
	}
	if d.IsPending() && v.failure == nil {
		if kept, err := k.findKept(ctx, v, d.Erased); err == nil { // the status is useful without the time
			d.KeptUntil = kept.until
		}
	}
	d.LiveKeys = len(slices.DeleteFunc(slices.DeleteFunc(v.keys, d.IsErased), k.ledger.Erasure().IsOfLostStore))
	return d, nil
}

// FindErased reports for each name whether its subject was ever erased. With orPlain, an erasure of the
// same name without a tenant also counts. An expiry does not.
func (k *Keys) FindErased(ctx context.Context, names []string, orPlain bool) ([]bool, error) {
	erased := make([]bool, len(names))
	if !k.ledger.Erasure().HasStatuses() { // the store may have no keyring yet
		return erased, nil
	}
	r, err := k.keyring(ctx)
	if err != nil {
		return nil, err
	}
	return checkEach(names, func(name string) (bool, error) {
		id, _ := r.identify(name)
		status, err := k.status(id) // It can be in a cold segment.
		if plain := plainName(name); orPlain && plain != name && !status.WasErased() && err == nil {
			id, _ = r.identify(plain)
			status, err = k.status(id)
		}
		return status.WasErased(), err
	})
}

// FindLive reports for each subject whether the store has a key of it that is not erased.
func (k *Keys) FindLive(ctx context.Context, ids []erasure.SubjectID) ([]bool, error) {
	return checkEach(ids, func(id erasure.SubjectID) (bool, error) {
		v, err := k.store.inventory(ctx, id)
		if err != nil || len(v.keys) == 0 {
			return false, err
		}
		status, err := k.status(id)
		return !status.IsErased(v.keys[len(v.keys)-1]), err
	})
}

// checkEach returns the result of check for each item. It calls check concurrently, and once for equal
// neighbors.
func checkEach[T comparable](items []T, check func(T) (bool, error)) ([]bool, error) {
	results := make([]bool, len(items))
	var group errgroup.Group
	group.SetLimit(maxRequests)
	for i, item := range items {
		if i == 0 || item != items[i-1] {
			group.Go(func() (err error) {
				results[i], err = check(item)
				for j := i + 1; j < len(items) && items[j] == item; j++ {
					results[j] = results[i]
				}
				return err
			})
		}
	}
	return results, group.Wait()
}

// knownInventory is like tracedInventory, but accepts any ID that may be from a lost key store, and
// works while the store fails.
func (k *Keys) knownInventory(ctx context.Context, id erasure.SubjectID, s erasure.Status) (*inventory, error) {
	return k.findInventory(ctx, id, s, k.ledger.Erasure().LostThrough == 0)
}

// findInventory lists a subject's objects, or turns to the ledger if the store fails. With needsTrace,
// it lists them with tracedInventory.
func (k *Keys) findInventory(ctx context.Context, id erasure.SubjectID, s erasure.Status, needsTrace bool) (v *inventory, err error) {
	limited, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if needsTrace {
		v, err = k.tracedInventory(limited, id, s)
	} else {
		v, err = k.store.inventory(limited, id)
	}
	if errors.As(err, new(*StoreError)) && ctx.Err() == nil {
		return k.inventoryFromLedger(ctx, id, s, err)
	}
	return v, err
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
	// A store that was wiped, or is no longer mounted, has no trace of any subject.
	if _, err := k.reloadKeyring(ctx, k.ring.Load()); err != nil {
		return nil, err
	}
	// A key that the store has lost can come back from a backup, so its subject must be erasable. The
	// index is not updated here, because every mistyped name would then read the newest entries.
	if used, err := k.index.keysOf(id); err != nil || len(used) > 0 {
		return v, err
	}
	return nil, ErrUnknown
}

// Erase erases every value that was written for a subject before the call, and returns once the
// completion is recorded. If it returns ErrHold or ErrUnknown, it has changed nothing. With a
// *PendingError, the erasure has taken effect. After another error, it may have. Resume completes it.
//
// Each call erases one more generation, even if that generation has no key. The store may have lost
// the key, and a restore must not bring it back.
func (k *Keys) Erase(ctx context.Context, id erasure.SubjectID) (erasure.Status, error) {
	return k.EraseTarget(ctx, Target{ID: id})
}

// A Target is a subject to erase, with what the caller knows about it.
type Target struct {
	ID           erasure.SubjectID
	Tenant, Name string // as for CheckWiderHolds
	// CheckHolds returns an error for a hold that only the caller can find. It may be nil.
	CheckHolds func() error
}

// EraseTarget is like Erase.
func (k *Keys) EraseTarget(ctx context.Context, target Target) (erasure.Status, error) {
	id := target.ID
	limited, cancel := withHalfTime(ctx)
	defer cancel()
	denial := k.store.permitWrite(limited)
	if denial != nil && k.owner.IsRejection(denial) {
		return erasure.Status{}, denial
	}
	var failure error
	status, err := k.update(ctx, id, func(s erasure.Status) (erasure.Status, error) {
		v, err := k.knownInventory(ctx, id, s)
		if err != nil {
			return s, err
		}
		// A hold that follows these checks makes the change stale.
		if err := k.CheckWiderHolds(ctx, id, target.Tenant, target.Name); err != nil {
			return s, err
		}
		if target.CheckHolds != nil {
			if err := target.CheckHolds(); err != nil {
				return s, err
			}
		}
		failure = v.failure
		// A concurrent write may be creating the subject's first key of the open period.
		state := k.ledger.Erasure()
		s.Erased = max(v.liveGeneration(s, state), state.Retention.OpenPeriod().FirstGeneration())
		if v.isPartial {
			s.Erased = erasure.SkipReserved(s.Erased + unseenGenerations)
		}
		return s, nil
	})
	if err != nil {
		return erasure.Status{}, err
	}
	if cause := cmp.Or(failure, denial); cause != nil {
		return status, &PendingError{Cause: cause}
	}
	limited, cancel = withHalfTime(ctx)
	defer cancel()
	if status, err = k.complete(limited, id); errors.As(err, new(*StoreError)) && (isOutage(err) || errors.Is(err, objstore.ErrAccessDenied)) {
		return status, &PendingError{Cause: err}
	}
	return status, err
}

// Replay advances a subject's status to the status other, which another copy of the ledger has
// recorded. It never releases a hold, and returns ErrHold if a hold prevents the erasure. It
// returns ErrUnknown if neither the ledger nor the store has had a subject, and a *PendingError
// if the store keeps the keys.
func (k *Keys) Replay(ctx context.Context, id erasure.SubjectID, other erasure.Status) (erasure.Status, error) {
	if id.IsRetentionMarker() {
		return k.replayMarker(ctx, id, other)
	}
	if err := k.adoptSurvivingStore(ctx); err != nil {
		return erasure.Status{}, err
	}
	return k.replayStatus(ctx, id, other)
}

// replayMarker replays a cut or a tenant's hold. It ignores whatever else a status says about a marker.
func (k *Keys) replayMarker(ctx context.Context, marker erasure.SubjectID, other erasure.Status) (_ erasure.Status, err error) {
	switch {
	case marker == erasure.PeriodMarker && other.IsExpiry():
		err = k.ClosePeriod(ctx, erasure.PeriodOf(other.Erased))
	case marker.IsHoldMarker() && other.Hold:
		err = k.setMarkerHold(ctx, marker, true)
	}
	if err != nil {
		return erasure.Status{}, err
	}
	return k.status(marker)
}

func (k *Keys) replayStatus(ctx context.Context, id erasure.SubjectID, other erasure.Status) (erasure.Status, error) {
	if _, err := k.update(ctx, id, func(s erasure.Status) (erasure.Status, error) {
		if other.Erased > s.Erased {
			if err := k.permitErasure(ctx, id, other.Erased); err != nil {
				return s, err
			}
		}
		return s.Merge(other), nil
	}); err != nil {
		return erasure.Status{}, err
	}
	return k.complete(ctx, id)
}

// adoptSurvivingStore records the store in a ledger that is older than its first subject. It returns
// ErrUnknown if the store has had no subject either.
func (k *Keys) adoptSurvivingStore(ctx context.Context) error {
	if k.ledger.Erasure().Revision > 0 {
		return nil
	}
	if _, err := k.readKeyring(ctx); errors.Is(err, errNoKeyring) {
		return ErrUnknown
	}
	return k.adoptStore(ctx)
}

// permitErasure returns an error if an erasure must change the store, and this cluster may not.
func (k *Keys) permitErasure(ctx context.Context, id erasure.SubjectID, through uint32) error {
	if v, err := k.store.inventory(ctx, id); err != nil || max(v.destroyed, v.ordered()) >= through {
		return err
	}
	return k.store.permitWrite(ctx)
}

// Resume completes the erasures that are pending, except those whose keys the store keeps.
func (k *Keys) Resume(ctx context.Context) error {
	for _, id := range k.ledger.Erasure().Pending {
		// The request that ordered the erasure may have completed it since the loop began.
		if k.isPostponed(id) || !slices.Contains(k.ledger.Erasure().Pending, id) {
			continue
		}
		limited, cancel := stepwise.WithTimeout(ctx, completeTimeout)
		_, err := k.complete(limited, id)
		cancel()
		if unlessPending(err) != nil {
			return err
		}
	}
	return nil
}

// unlessPending returns err, or nil if that is a *PendingError.
func unlessPending(err error) error {
	if errors.As(err, new(*PendingError)) {
		return nil
	}
	return err
}

// complete destroys a subject's erased keys and records their destruction in the ledger. It returns a
// *PendingError if the store keeps any of them.
func (k *Keys) complete(ctx context.Context, id erasure.SubjectID) (erasure.Status, error) {
	ordered, err := k.status(id)
	if err != nil || ordered.Erased == 0 {
		return ordered, err
	}
	if err := k.destroyErased(ctx, map[erasure.SubjectID]erasure.Status{id: ordered}); err != nil {
		return ordered, err
	}
	return k.recordDestruction(ctx, id, ordered)
}

// completeAll is like complete for a batch of subjects, which share the checks of the store.
func (k *Keys) completeAll(ctx context.Context, ordered map[erasure.SubjectID]erasure.Status) error {
	if err := k.destroyErased(ctx, ordered); err != nil {
		return err
	}
	for id, status := range ordered {
		if _, err := k.recordDestruction(ctx, id, status); err != nil {
			return err
		}
	}
	return nil
}

// destroyErased concurrently destroys the keys that the statuses erase. It can return a *PendingError.
func (k *Keys) destroyErased(ctx context.Context, ordered map[erasure.SubjectID]erasure.Status) error {
	// Deleting from an unmounted or foreign store would succeed, and destroy nothing.
	if _, err := k.reloadKeyring(ctx, k.ring.Load()); err != nil {
		return err
	}
	if _, canVersion := k.store.objects.(objstore.Versioning); canVersion { // its versions must be deletable
		if err := k.WithProbe(ctx, func(*Probe) error { return nil }); err != nil {
			return k.store.wrapError(err)
		}
	}
	checkOwner := sync.OnceValue(func() error { return k.store.wrapError(k.owner.Check(ctx)) })
	group, _ := stepwise.NewGroup(ctx, maxRequests) // one failure does not cancel the other subjects
	for id, status := range ordered {
		d := k.store.newCheckedDestroyer(ctx, func() error {
			if err := checkOwner(); err != nil {
				return err
			}
			return k.postponeIfKept(ctx, id, status)
		})
		group.Go(func() error { return d.destroy(ctx, id, status.Erased) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return k.store.wrapError(k.checkStore(ctx)) // other members may have copies of the store
}

// recordDestruction records that the keys which a status erases are gone.
func (k *Keys) recordDestruction(ctx context.Context, id erasure.SubjectID, ordered erasure.Status) (erasure.Status, error) {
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
