package subject

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// A SweepResult counts subjects.
type SweepResult struct {
	Live      int // with a key that is not erased
	Destroyed int // whose erased keys had reappeared in the store
	Recorded  int // whose erasure the ledger lacked
	Held      int // whose erasure the ledger lacks, and cannot record because of a hold
}

// Sweep makes the ledger and the key store agree, after either was restored or a failover has lost
// entries. It destroys the keys that the ledger has erased, and records in the ledger each erasure
// for which the store has a tombstone. It lists the whole store.
func (k *Keys) Sweep(ctx context.Context) (result SweepResult, err error) {
	if _, err := k.currentKeyring(ctx); errors.Is(err, ErrUnknown) {
		return result, nil
	} else if err != nil {
		return result, err
	}
	var denied error // does not keep the ledger from recording the erasures of other subjects
	for v, err := range k.store.inventories(ctx, keysPrefix) {
		if err == nil {
			err = k.sweepSubject(ctx, v, &result)
		}
		if errors.As(err, new(deniedError)) {
			denied = err
		} else if err != nil {
			return result, err
		}
	}
	return result, denied
}

func (k *Keys) sweepSubject(ctx context.Context, v *inventory, result *SweepResult) error {
	s, err := k.status(v.subject)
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
	case len(v.keys) > 0 && s.IsErased(v.keys[0]):
		if _, err = k.complete(ctx, v.subject); err == nil {
			result.Destroyed++
		}
	}
	return err
}
