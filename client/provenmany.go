package client

import (
	"context"
	"sync"
	"sync/atomic"
)

// maxConcurrentProofs is the number of keys that one call proves at a time.
const maxConcurrentProofs = 8

// getManyProven implements GetMany for a client with verifier keys.
func (kp *keyProver) getManyProven(ctx context.Context, keys []string, o GetOptions) (*Values, error) {
	ctx, err := kp.c.startBoundedRead(ctx, o.Consistency)
	if err != nil {
		return nil, err
	}
	out := &Values{}
	if out.AsOf, err = kp.proveStateSize(ctx, o); err != nil {
		return nil, proofRequestError("selecting the state to read", err)
	}
	if out.Values, err = kp.proveValues(ctx, keys, out.AsOf, o); err != nil {
		return nil, err
	}
	return out, nil
}

// proveStateSize returns the number of entries in the state that o selects. The pin covers that
// state, and so does every later proof. The newest state includes the client's own writes.
func (kp *keyProver) proveStateSize(ctx context.Context, o GetOptions) (size uint64, err error) {
	c, before := kp.c, o.Version.before()
	if before > 0 && before <= c.Pin().Size {
		return before, nil
	}
	err = kp.retryIfOutdated(func() (err error) {
		known, mayLag := c.own.knownSize(), localOf(ctx) != nil // The pin then covers a signed time.
		if o.Stale && o.MaxStaleness <= 0 {
			if _, err := c.Checkpoint((&localRead{want: o.Consistency}).attachTo(ctx)); err != nil {
				return err
			}
			mayLag = true
		}
		pin := c.Pin()
		if !mayLag || pin.Size < known {
			if pin, err = c.currentCheckpoint((*localRead)(nil).attachTo(ctx)); err != nil {
				return err
			}
		}
		// A failover makes the client forget the receipts that it knew of.
		if known = min(known, c.own.knownSize()); pin.Size < known {
			return shortProofError(pin.Size, known)
		}
		if size = pin.Size; o.Version.isByTime() {
			size, err = c.records.proveTimeBoundary(ctx, o.Version.time, pin)
		} else if before > 0 {
			size = min(size, before)
		}
		if err != nil || size < pin.Size {
			return err
		}
		return c.checkAge(ctx, pin)
	})
	return size, err
}

// proveValues proves the live version of each key among the first size entries, which the pin must
// cover. If a key has no live version, its element is nil. o.Version is ignored.
func (kp *keyProver) proveValues(ctx context.Context, keys []string, size uint64, o GetOptions) ([]*Value, error) {
	values := make([]*Value, len(keys))
	if size == 0 {
		return values, nil
	}
	o.Version = AsOfSeq(size - 1)
	ctx, fail := context.WithCancelCause(withMinEntries(ctx, size))
	defer fail(nil)
	kp = &keyProver{c: kp.c, acceptsMissingKey: true}
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(len(keys), maxConcurrentProofs) {
		workers.Go(func() {
			for i := int(next.Add(1) - 1); i < len(keys) && ctx.Err() == nil; i = int(next.Add(1) - 1) {
				v, err := kp.getProven(ctx, keys[i], o)
				if values[i] = v; err != nil && (!isNotFound(err) || isVerdict(err)) {
					fail(err)
				}
			}
		})
	}
	workers.Wait()
	return values, context.Cause(ctx)
}
