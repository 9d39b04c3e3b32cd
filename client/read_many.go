package client

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// maxConcurrentProofs is the number of keys that one call proves at a time.
const maxConcurrentProofs = 8

// getManyProven implements GetMany for a client with verifier keys.
func (kp *keyProver) getManyProven(ctx context.Context, keys []string, o GetOptions) (*Values, error) {
	ctx, err := kp.c.startBoundedRead(ctx, o.Consistency)
	if err != nil {
		return nil, err
	}
	if o.Version.isByTime() {
		if size, err := kp.c.answers.sizeAt(ctx, o.Version.time, o.Consistency); size > 0 {
			o.Version = AsOfSeq(size - 1)
		} else if err != nil && !errors.Is(err, errNoStateProof) {
			return nil, err
		}
	}
	if !o.Version.isByTime() && !kp.wantsInclusion(ctx, o.InclusionOnly) {
		before := o.Version.before()
		r := stateproof.Request{AsOf: before, WholeLedger: !o.Stale && (before == 0 || before > kp.c.Pin().Size)}
		if out, err := kp.c.states.readValues(ctx, keys, r, o.Consistency); err == nil {
			return out, nil
		} else if !errors.Is(err, errNoStateProof) {
			return nil, err
		}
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
		size = pin.Size
		if o.Version.isByTime() {
			size, err = c.proveTimeBoundary(ctx, o.Version.time, pin)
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
	kp = &keyProver{c: kp.c, acceptsMissingKey: true}
	return values, proveEach(withMinEntries(ctx, size), len(keys), func(ctx context.Context, i int) (err error) {
		if values[i], err = kp.getProven(ctx, keys[i], o); isNotFound(err) && !isVerdict(err) {
			return nil
		}
		return err
	})
}

// proveEach calls prove for 0 to n-1, a few at a time, and returns the first error.
func proveEach(ctx context.Context, n int, prove func(ctx context.Context, i int) error) error {
	if n == 0 {
		return nil
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(n, maxConcurrentProofs) {
		workers.Go(func() {
			for i := int(next.Add(1) - 1); i < n && ctx.Err() == nil; i = int(next.Add(1) - 1) {
				if err := prove(ctx, i); err != nil {
					fail(err)
				}
			}
		})
	}
	workers.Wait()
	return context.Cause(ctx)
}
