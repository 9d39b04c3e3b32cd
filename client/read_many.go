package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxConcurrentProofs is the number of keys that one call proves at a time.
const maxConcurrentProofs = 8

// getMany implements GetMany for a client with verifier keys.
func (kp *keyProver) getMany(ctx context.Context, via sender, keys []string, o GetOptions) (*Values, error) {
	via, err := kp.checkpoints.startBoundedRead(ctx, via, o.Consistency)
	if err != nil {
		return nil, err
	}
	if !o.Version.isByTime() {
		return kp.getSelected(ctx, via, keys, o)
	}
	size, isAnswered, err := kp.times.askSize(ctx, via, o.Version.time, o.Consistency)
	switch {
	case err != nil:
		return nil, err
	case !isAnswered:
		return kp.getSeparately(ctx, via, keys, o)
	case size == 0:
		return &Values{Values: make([]*Value, len(keys)), Proven: using(signedAnswer).proven(0, kp.checkpoints.history.pinned())}, nil
	}
	o.Version = AsOfSeq(size - 1)
	out, err := kp.getSelected(ctx, via, keys, o)
	if err != nil {
		return nil, err
	}
	out.Proven.Signed = out.Proven.Guarantee == Current
	for _, v := range out.Values {
		if v != nil && v.Proven.Guarantee == Current {
			v.Proven.Signed = true // even if the server has declined to sign the keys
		}
	}
	return out, nil
}

// getSelected returns the live values of keys in the newest state, or as of a seq.
func (kp *keyProver) getSelected(ctx context.Context, via sender, keys []string, o GetOptions) (*Values, error) {
	var out *Values
	plan := kp.chooser.plan(via, readKey, o.Version.point()).allowingInclusion(o.InclusionOnly)
	err := plan.run(ctx, func(choice proofChoice) (err error) {
		if choice.isBinary() {
			before := o.Version.before()
			// A state beyond the pin must include all committed entries, and not only those of these keys.
			needsWholeLedger := !o.Stale && (before == 0 || before > kp.checkpoints.history.pinned().Size)
			r := stateproof.Request{AsOf: before, WholeLedger: needsWholeLedger}
			out, err = kp.getTogether(ctx, via, choice, keys, r, o)
		} else {
			out, err = kp.getSeparately(ctx, via, keys, o)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// getTogether returns the live values of keys in the state that r selects, from one signed answer or state
// proof. It reads the values that the proof omits.
func (kp *keyProver) getTogether(
	ctx context.Context, via sender, choice proofChoice, keys []string, r stateproof.Request,
	get GetOptions,
) (*Values, error) {
	r.Values = true
	found, err := kp.binary.selectKeys(ctx, via, choice, keys, r, get.Consistency)
	if err != nil {
		return nil, err
	}
	var size uint64
	for i := range found.selections {
		if record := found.selections[i].record; isLive(record) {
			size += record.ValueSize
		}
	}
	if err := get.checkSize(size); err != nil {
		return nil, err
	}
	if err := kp.values.markErased(ctx, via, found.selections); err != nil {
		return nil, err
	}
	out := &Values{Values: make([]*Value, len(keys)), AsOf: found.size, Proven: found.proven, position: found.position}
	out.Deleted = make([]bool, len(keys))
	var omitted []int
	for i := range found.selections {
		s := &found.selections[i]
		if !isLive(s.record) {
			out.Deleted[i] = s.record != nil
			continue
		}
		if s.hasContent() {
			out.Values[i] = valueOf(s.record, s.content, s.proven)
		} else {
			omitted = append(omitted, i)
		}
	}
	o := valueOptions{Consistency: get.Consistency, acceptsMissingKey: true}
	if len(omitted) > 1 && verify.IsEncrypted(found.selections[omitted[0]].record) {
		// The pin may precede an expiry. The receipt for one value then advances it for the others.
		first, err := kp.values.readSelected(ctx, via, &found.selections[omitted[0]], o)
		if err != nil {
			return nil, err
		}
		out.Values[omitted[0]] = first
		omitted = omitted[1:]
		if first.Erased {
			if err := kp.values.markErased(ctx, via, found.selections); err != nil {
				return nil, err
			}
		}
	}
	return out, proveEach(ctx, len(omitted), func(ctx context.Context, i int) (err error) {
		at := omitted[i]
		out.Values[at], err = kp.values.readSelected(ctx, via, &found.selections[at], o)
		return err
	})
}

// getSeparately selects a state, and then proves each key as of that state with a proof of its own.
func (kp *keyProver) getSeparately(ctx context.Context, via sender, keys []string, o GetOptions) (*Values, error) {
	size, err := kp.proveStateSize(ctx, via, o)
	if err != nil {
		return nil, proofRequestError("selecting the state to read", err)
	}
	return kp.getEach(ctx, via, keys, size, o)
}

// checkSize returns an error if values of that total size exceed o.MaxBytes.
func (o *GetOptions) checkSize(size uint64) error {
	if o.MaxBytes > 0 && size > o.MaxBytes {
		return fmt.Errorf("client: %w: the values have more than %d bytes", ErrTooLarge, o.MaxBytes)
	}
	return nil
}

// proveStateSize returns the number of entries in the state that o selects. The pin covers that
// state, and so does every later proof. The newest state includes the client's own writes.
func (kp *keyProver) proveStateSize(ctx context.Context, via sender, o GetOptions) (size uint64, err error) {
	before := o.Version.before()
	if before > 0 && before <= kp.checkpoints.history.pinned().Size {
		return before, nil
	}
	if err := via.closeTime(ctx, o.Version.time, o.Consistency); err != nil {
		return 0, err
	}
	err = kp.age.retryIfOutdated(func() error {
		pin, err := kp.pinRecentState(ctx, via, o.Consistency)
		if err != nil {
			return err
		}
		size = limitTo(pin.Size, before)
		if o.Version.isByTime() {
			size, err = kp.times.searchBundles(ctx, via, o.Version.time, pin)
			if err != nil {
				return err
			}
		}
		if size < pin.Size {
			return nil // Later entries cannot change the state, so it has no age.
		}
		return kp.age.checkAge(ctx, via, pin)
	})
	return size, err
}

// pinRecentState returns a pin that is as recent as consistency requires, and covers the client's own writes.
func (kp *keyProver) pinRecentState(ctx context.Context, via sender, consistency Consistency) (tlog.Checkpoint, error) {
	known := kp.own.knownSize()
	mayLag := via.isLocal() // The pin then covers a signed time.
	if consistency.Stale && consistency.MaxStaleness <= 0 {
		if _, err := kp.checkpoints.fetchPublished(ctx, via.locally(localRead{want: consistency})); err != nil {
			return tlog.Checkpoint{}, err
		}
		mayLag = true
	}
	pin := kp.checkpoints.history.pinned()
	if !mayLag || pin.Size < known {
		var err error
		pin, err = kp.checkpoints.fetchCurrent(ctx, via.throughLeader())
		if err != nil {
			return pin, err
		}
	}
	known = min(known, kp.own.knownSize()) // A failover voids receipts.
	if pin.Size < known {
		return pin, shortProofError(pin.Size, known)
	}
	return pin, nil
}

// getEach proves the live version of each key among the first size entries, which the pin must
// cover. If a key has no live version, its element is nil. o.Version is ignored.
func (kp *keyProver) getEach(
	ctx context.Context, via sender, keys []string, size uint64, o GetOptions,
) (*Values, error) {
	out := &Values{Values: make([]*Value, len(keys)), AsOf: size}
	out.Proven = using(segmentProof).proven(size, kp.checkpoints.history.pinned())
	if size == 0 {
		return out, nil
	}
	o.Version = AsOfSeq(size - 1)
	via = via.withMinEntries(size)
	out.Deleted = make([]bool, len(keys))
	proofs := make([]Proven, len(keys))
	var bytesRead atomic.Uint64
	err := proveEach(ctx, len(keys), func(ctx context.Context, i int) error {
		r := newKeyRead(keys[i], o)
		r.acceptsMissingKey = true
		v, err := kp.get(ctx, via, r)
		if absence, ok := errors.AsType[*Error](err); ok && isNotFound(err) && !isVerdict(err) {
			proofs[i], out.Deleted[i] = absence.Proven, absence.HasSeq
			return nil
		}
		if err != nil {
			return err
		}
		out.Values[i], proofs[i] = v, v.Proven
		return o.checkSize(bytesRead.Add(uint64(len(v.Data))))
	})
	if err != nil {
		return nil, err
	}
	for _, proven := range proofs {
		out.Proven.extend(proven)
	}
	return out, nil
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
