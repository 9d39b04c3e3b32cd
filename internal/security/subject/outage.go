package subject

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// unseenGenerations is the number of additional generations that an erasure covers if it can neither
// list the store nor read all entries. A subject has a later generation than its status implies only
// by the number of its erasures that a restore or a failover has lost.
const unseenGenerations = 1000

// isOutage reports whether err is a failure of the store that ends without an operator.
func isOutage(err error) bool {
	_, isTemporary := objstore.Temporary(err)
	return isTemporary || errors.Is(err, errHung) || errors.Is(err, context.DeadlineExceeded)
}

// withHalfTime returns a context that leaves half of the remaining time to later steps.
func withHalfTime(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, time.Until(deadline)/2)
	}
	return ctx, func() {}
}

// UpdateIndex reads the entries that the key index lacks, so that the member knows their subjects when
// neither the key store nor the cold tier responds.
func (k *Keys) UpdateIndex(ctx context.Context) error {
	return k.withIndex(ctx, func(iter.Seq2[erasure.KeyID, error]) error { return nil })
}

// inventoryFromLedger substitutes the keys that values use for a listing that has failed with cause.
// For a subject without a trace, it returns ErrUnknown if it has seen all entries, and otherwise cause.
func (k *Keys) inventoryFromLedger(ctx context.Context, id erasure.SubjectID, s erasure.Status, cause error) (*inventory, error) {
	limited, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	updateErr := k.UpdateIndex(limited)
	used, readErr := k.index.keysOf(id)
	v := &inventory{subject: id, keys: used, failure: cause, isPartial: updateErr != nil || readErr != nil}
	if key := k.cache.newest(id); key != nil {
		v.keys = sortKeys(append(v.keys, key.ID))
	}
	switch {
	case len(v.keys) > 0 || s != erasure.Status{}:
		return v, nil
	case v.isPartial:
		return nil, cause
	}
	return nil, ErrUnknown
}
