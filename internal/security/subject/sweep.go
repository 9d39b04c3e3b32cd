package subject

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// sweptExpiryBatch is the number of expiries that a sweep records together.
const sweptExpiryBatch = 64

// A SweepResult counts subjects.
type SweepResult struct {
	Live      int // with a key that is not erased
	Destroyed int // whose erased keys had reappeared in the store
	Recorded  int // whose erasure the ledger lacked
	Held      int // whose erasure the ledger lacks, and cannot record because of a hold
	Withdrawn int // whose erasure another cluster had ordered before this one took the store back
}

// Sweep makes the ledger and the key store agree, after either was restored or a failover has lost
// entries. It destroys the keys that the ledger has erased, and records in the ledger each erasure
// for which the store has a tombstone, or an order that binds this cluster. It lists the whole store.
func (k *Keys) Sweep(ctx context.Context) (SweepResult, error) { return k.sweep(ctx, true) }

// sweep implements Sweep. A restored ledger can lack an expiry for every person, so it records the
// expiries last, and only if recordsExpiries is set. Their keys are already gone.
func (k *Keys) sweep(ctx context.Context, recordsExpiries bool) (result SweepResult, err error) {
	// A restored ledger may be older than its first subject, and then does not know the store yet.
	if k.owner.Successor() != "" {
		if err := k.adoptSurvivingStore(ctx); err != nil && !errors.Is(err, ErrUnknown) {
			return result, err
		}
	}
	// currentKeyring passes a barrier, so the statuses below include every change that was
	// committed before the sweep. A ledger that has no key store has nothing to sweep.
	if _, err := k.currentKeyring(ctx); errors.Is(err, ErrUnknown) {
		return result, nil
	} else if err != nil {
		return result, err
	}

	follows, err := k.followsOrders(ctx)
	if err != nil {
		return result, err
	}

	// Only the store's owner may stop following orders: otherwise another cluster could add an order
	// after the listing, and this one would ignore it. KeptUntil fails unless this is the owner.
	_, notOwned := k.owner.KeptUntil(time.Time{})
	isFinal := follows && notOwned == nil

	var denied error // does not keep the ledger from recording the erasures of other subjects
	var expiries []lostExpiry
	for v, err := range k.store.inventories(ctx, keysPrefix) {
		if err == nil {
			// A pending erasure has taken effect, and the leader destroys its keys later.
			err = unlessPending(k.sweepSubject(ctx, v, &result, &expiries))
		}
		if errors.As(err, new(deniedError)) {
			denied = err
		} else if err != nil {
			return result, err
		}
	}

	// A sweep that leaves expiries to a later one is incomplete, and must not write the marker below.
	if len(expiries) > 0 && !recordsExpiries {
		return result, denied
	}
	for batch := range slices.Chunk(expiries, sweptExpiryBatch) {
		if err := k.recordExpiries(ctx, batch, &result); err != nil {
			return result, err
		}
	}

	// Once this marker exists, the store's orders to erase (see takeover.go) no longer bind this
	// cluster. It is therefore written only after a sweep that has recorded them all: none was
	// denied or blocked by a hold.
	if isFinal && denied == nil && result.Held == 0 {
		return result, k.store.put(ctx, sweptPrefix+k.owner.Successor(), nil)
	}
	return result, denied
}

// A lostExpiry is an expiry that is complete in the key store, and that the ledger lacks.
type lostExpiry struct {
	id     erasure.SubjectID
	status erasure.Status
}

func (k *Keys) recordExpiries(ctx context.Context, batch []lostExpiry, result *SweepResult) error {
	ordered := make(map[erasure.SubjectID]erasure.Status)
	for _, lost := range batch {
		status, err := k.update(ctx, lost.id, func(s erasure.Status) (erasure.Status, error) { return s.Merge(lost.status), nil })
		switch {
		case errors.Is(err, ErrHold):
			result.Held++
		case err != nil:
			return err
		default:
			result.Recorded++
			ordered[lost.id] = status
		}
	}
	return unlessPending(k.completeAll(ctx, ordered))
}

// sweepSubject makes the ledger and the store agree about one subject, or adds that subject to expiries.
func (k *Keys) sweepSubject(ctx context.Context, v *inventory, result *SweepResult, expiries *[]lostExpiry) error {
	s, err := k.status(v.subject)
	if err != nil {
		return err
	}
	if err := k.applyOrders(ctx, v, s); err != nil {
		return err
	}

	// A key does not count as live if the ledger or a tombstone has erased it, or if it belongs to
	// a key store that was declared lost.
	if n := len(v.keys); n > 0 && v.keys[n-1].Generation > max(s.Erased, v.destroyed, k.ledger.Erasure().LostThrough) {
		result.Live++
	}

	// The tombstone of erasure.PeriodMarker looks like an expiry, but closes a period. It does not
	// wait for a batch: until the ledger records it, new values get keys of that closed period.
	tombstone := erasure.Status{Erased: v.destroyed}
	hasOnlyExpired := tombstone.HasOnlyExpired() && !v.subject.IsRetentionMarker()
	hasKeysToDestroy := len(v.keys) > 0 && tombstone.IsErased(v.keys[0])
	switch {
	case v.destroyed > s.Erased && hasOnlyExpired && !hasKeysToDestroy:
		// The ledger lacks an expiry whose keys are already gone. Recording it can wait for a
		// batch.
		*expiries = append(*expiries, lostExpiry{id: v.subject, status: tombstone})
	case v.destroyed > s.Erased:
		// The ledger lacks an erasure, as after its restore.
		if _, err = k.Replay(ctx, v.subject, tombstone); errors.Is(err, ErrHold) {
			// A legal hold blocks this erasure only. The count keeps sweep from writing its marker.
			result.Held++
			return nil
		}
		result.Recorded++
	case v.ordered() > s.Erased:
		// The store has an order to erase (see takeover.go) that the ledger lacks. applyOrders
		// would have turned it into a tombstone in v if orders bound this cluster. They do not, so
		// the order is withdrawn if this cluster owns the store.
		isWithdrawn, err := k.withdrawOrders(ctx, v)
		if isWithdrawn {
			result.Withdrawn++
		}
		return err
	case len(v.keys) > 0 && s.IsErased(v.keys[0]) && !s.IsPending(): // Resume completes a pending one
		// An erased key has reappeared, as after a restore of the store.
		if _, err = k.complete(ctx, v.subject); err == nil {
			result.Destroyed++
		}
	}
	return err
}
