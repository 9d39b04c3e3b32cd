package subject

import (
	"context"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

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
func (k *Keys) Sweep(ctx context.Context) (result SweepResult, err error) {
	if k.owner.Successor() != "" {
		if err := k.adoptSurvivingStore(ctx); err != nil && !errors.Is(err, ErrUnknown) {
			return result, err
		}
	}
	if _, err := k.currentKeyring(ctx); errors.Is(err, ErrUnknown) {
		return result, nil
	} else if err != nil {
		return result, err
	}
	follows, err := k.followsOrders(ctx)
	if err != nil {
		return result, err
	}
	_, notOwned := k.owner.KeptUntil(time.Time{})
	isFinal := follows && notOwned == nil // no other cluster can add an order after the listing
	var denied error                      // does not keep the ledger from recording the erasures of other subjects
	for v, err := range k.store.inventories(ctx, keysPrefix) {
		if err == nil {
			err = unlessPending(k.sweepSubject(ctx, v, &result))
		}
		if errors.As(err, new(deniedError)) {
			denied = err
		} else if err != nil {
			return result, err
		}
	}
	if isFinal && denied == nil && result.Held == 0 {
		return result, k.store.put(ctx, sweptPrefix+k.owner.Successor(), nil)
	}
	return result, denied
}

func (k *Keys) sweepSubject(ctx context.Context, v *inventory, result *SweepResult) error {
	if v.subject.IsMarker() && k.level() < erasure.LevelRetention {
		return nil // The ledger was restored from before its upgrade. A later sweep records the cut.
	}
	s, err := k.status(v.subject)
	if err == nil {
		err = k.applyOrders(ctx, v, s)
	}
	if err != nil {
		return err
	}
	if n := len(v.keys); n > 0 && v.keys[n-1].Generation > max(s.Erased, v.destroyed, k.ledger.Erasure().LostThrough) {
		result.Live++
	}
	switch {
	case v.destroyed > s.Erased:
		if _, err = k.Replay(ctx, v.subject, erasure.Status{Erased: v.destroyed}); errors.Is(err, ErrHold) {
			result.Held++
			return nil
		}
		result.Recorded++
	case v.ordered() > s.Erased:
		isWithdrawn, err := k.withdrawOrders(ctx, v)
		if isWithdrawn {
			result.Withdrawn++
		}
		return err
	case len(v.keys) > 0 && s.IsErased(v.keys[0]) && !s.IsPending(): // Resume completes a pending one
		if _, err = k.complete(ctx, v.subject); err == nil {
			result.Destroyed++
		}
	}
	return err
}
