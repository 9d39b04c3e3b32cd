package client

import (
	"context"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// listFromSegments yields the entries of a range, from segment proofs.
func (rp *rangeProver) listFromSegments(
	ctx context.Context, via sender, o RangeOptions, yield func(*Entry) bool,
) error {
	proof := CompleteOptions{Prefix: o.Prefix, Start: o.Start, End: o.End, PageSize: o.PageSize, AsOfSeq: o.AsOfSeq,
		Consistency: o.Consistency}
	if o.Reverse || !o.AsOfTime.IsZero() {
		size, err := rp.provenSize(ctx, via, proof, o.AsOfTime)
		if err != nil || size == 0 {
			return err
		}
		via = via.withMinEntries(size)
		proof.AsOfSeq, proof.Consistency = new(size-1), Consistency{}
	}
	if o.Reverse {
		return rp.provenBackward(ctx, via, &o, proof, yield)
	}
	return rp.provenForward(ctx, via, &o, proof, yield)
}

// provenSize returns the ledger size as of which a range is proven. If the time asOf is not zero,
// only entries at or before that time count. It returns 0 if the range cannot contain any key.
func (rp *rangeProver) provenSize(
	ctx context.Context, via sender, proof CompleteOptions, asOf time.Time,
) (uint64, error) {
	if err := via.closeTime(ctx, asOf, proof.Consistency); err != nil {
		return 0, err
	}
	proof.PageSize = 1
	for p, err := range rp.segments.proveRange(ctx, via, proof) {
		switch {
		case err != nil:
			return 0, err
		case asOf.IsZero():
			return p.AsOf, rp.checkpoints.admitPart(ctx, via, p.AsOf, 0)
		}
		size, err := rp.times.searchBundles(ctx, via, asOf, p.Checkpoint)
		return min(size, p.AsOf), err
	}
	return 0, nil
}

// provenForward reads the keys of a range from its proofs, and their values from a list as of the
// same entries.
func (rp *rangeProver) provenForward(
	ctx context.Context, via sender, o *RangeOptions, proof CompleteOptions, yield func(*Entry) bool,
) error {
	count := uint64(0)
	for p, err := range rp.segments.proveRange(ctx, via, proof) {
		if err != nil {
			return err
		}
		if err := rp.checkpoints.admitPart(ctx, via, p.AsOf, 0); err != nil {
			return err
		}
		o.Proven.extend(p.proven())
		live := p.takeLive()
		if o.Limit > 0 {
			live = live[:min(uint64(len(live)), o.Limit-count)]
		}
		for e, err := range rp.entriesOf(ctx, via.withMinEntries(p.AsOf), live, p.AsOf, !o.KeysOnly) {
			if err != nil {
				return err
			}
			e.Proven = p.proven()
			count++
			if !yield(e) || count == o.Limit {
				return nil
			}
		}
	}
	return nil
}

func (p *Complete) proven() Proven {
	return using(segmentProof).proven(p.AsOf, p.Checkpoint)
}

// takeLive removes the deletes from p.Newest and returns the rest.
func (p *Complete) takeLive() []tlog.Record {
	p.Newest = slices.DeleteFunc(p.Newest, func(r tlog.Record) bool { return r.Op != tlog.OpPut })
	return p.Newest
}

// maxBackwardBytes limits the values that provenBackward holds while it waits for their proof.
const maxBackwardBytes = 16 << 20

// provenBackward lists a range as of proof.AsOfSeq in descending order. Range proofs only run
// forward, so it reads a page of the unverified list, proves the keys that the page spans, and
// compares the two.
func (rp *rangeProver) provenBackward(
	ctx context.Context, via sender, o *RangeOptions, proof CompleteOptions, yield func(*Entry) bool,
) error {
	list := RangeOptions{Prefix: o.Prefix, Start: o.Start, End: o.End, AsOfSeq: proof.AsOfSeq, Limit: o.Limit,
		PageSize: o.PageSize, Reverse: true, KeysOnly: o.KeysOnly}
	var page []*Entry
	held, count := 0, uint64(0)
	for e, err := range via.listRange(ctx, list) {
		if err != nil {
			return err
		}
		page, held, count = append(page, e), held+len(e.Value), count+1
		holdsTooMuch := rp.thresholds.IsReached("client.maxBackwardBytes", held, maxBackwardBytes)
		if uint64(len(page)) < proof.pageSize() && !holdsTooMuch && count != o.Limit {
			continue
		}
		proof.Start = e.Key
		if more, err := rp.yieldBackward(ctx, via, page, proof, o, yield); !more || count == o.Limit {
			return err
		}
		page, held, proof.End = nil, 0, e.Key
	}
	proof.Start = o.Start
	_, err := rp.yieldBackward(ctx, via, page, proof, o, yield)
	return err
}

// yieldBackward verifies that page holds exactly the live keys of a range, in descending order, and
// then yields them. It reports whether the caller wants more.
func (rp *rangeProver) yieldBackward(
	ctx context.Context, via sender, page []*Entry, proof CompleteOptions, o *RangeOptions,
	yield func(*Entry) bool,
) (more bool, _ error) {
	left := page
	erasures := rp.values.newErasureFinder(via)
	for p, err := range rp.segments.proveRange(ctx, via, proof) {
		if err != nil {
			return false, err
		}
		if p.AsOf != *proof.AsOfSeq+1 { // The caller replaced the pin concurrently.
			return false, invalidProof("document", "proof is as of %d entries, want %d", p.AsOf, *proof.AsOfSeq+1)
		}
		o.Proven.extend(p.proven())
		live := p.takeLive()
		for i, r := range live {
			if len(left) == 0 {
				return false, invalidProof("record", "list omits key %.100q", r.Key)
			}
			if err := erasures.checkEntry(ctx, left[len(left)-1], live[i:], !o.KeysOnly); err != nil {
				return false, err
			}
			left[len(left)-1].Proven = p.proven()
			left = left[:len(left)-1]
		}
	}
	if len(left) > 0 {
		return false, invalidProof("record", "listed key %.100q is proven to have no value", left[0].Key)
	}
	for _, e := range page {
		if !yield(e) {
			return false, nil
		}
	}
	return true, nil
}
