package client

import (
	"context"
	"fmt"
	"iter"
)

// ErrNotReached indicates that a verified read has asked for a seq that the ledger has not reached.
// The seq is wrong, or the server lags. It wraps ErrInconclusive.
var ErrNotReached = fmt.Errorf("%w: the ledger has not reached the requested seq", ErrInconclusive)

func notReachedError(size uint64) error {
	return fmt.Errorf("%w: it has %d entries; correct the seq, or retry once the server has caught up", ErrNotReached, size)
}

// requireReached returns an ErrNotReached unless the ledger has entry seq. A client that does not verify
// checks nothing.
//
// A proof as of a later seq than the ledger has is valid, but describes an earlier state. Every proof
// must cover the pin and the client's own writes, so a read that follows this check cannot do that.
func (c *Client) requireReached(ctx context.Context, seq uint64, consistency Consistency) error {
	if !c.verifiesReads() || seq < c.own.knownSize() {
		return nil
	}

	// The published checkpoint usually suffices. It needs no member that can sign, and for a stale read
	// no leader.
	via := c.direct()
	if consistency.Stale {
		via = via.locally(localRead{want: Consistency{Stale: true}})
	}
	_, err := c.checkpoints.fetchPublished(ctx, via)
	isNotYetSigned := IsCode(err, CodeNoRoute)
	if err != nil && !isNotYetSigned {
		return err
	}
	if seq < c.own.knownSize() {
		return nil
	}

	pin, err := c.checkpoints.fetchCurrent(ctx, c.direct())
	if err != nil {
		return err
	}
	if seq >= pin.Size {
		return notReachedError(pin.Size)
	}
	return nil
}

// readReached calls read, once the ledger is known to have the seq that sel names, if any.
func readReached[T any](ctx context.Context, c *Client, sel Selector, consistency Consistency, read func() (T, error)) (T, error) {
	namesSeq := sel != Selector{} && !sel.isByTime()
	if !c.verifiesReads() || !namesSeq || sel.seq < c.own.knownSize() {
		return read()
	}

	// The proof of an exact version also shows that the ledger has its seq. Only its absence does not.
	if sel.isExact() {
		result, err := read()
		if !isNotFound(err) || isVerdict(err) {
			return result, err
		}
	}

	if err := c.requireReached(ctx, sel.seq, consistency); err != nil {
		var none T
		return none, err
	}
	return read()
}

// listReached returns list, which starts once the ledger is known to have entry seq. seq may be nil.
func (c *Client) listReached(
	ctx context.Context, seq *uint64, consistency Consistency, list iter.Seq2[*Entry, error],
) iter.Seq2[*Entry, error] {
	if seq == nil {
		return list
	}
	return func(yield func(*Entry, error) bool) {
		if err := c.requireReached(ctx, *seq, consistency); err != nil {
			yield(nil, err)
			return
		}
		list(yield)
	}
}

// seqBefore returns the seq that precedes a bound, or nil if the bound is nil or 0.
func seqBefore(bound *uint64) *uint64 {
	if bound == nil || *bound == 0 {
		return nil
	}
	return new(*bound - 1)
}

// unlessContinued returns seq, or nil if the list continues from a cursor. The cursor then fixes the
// state, and has its own checks.
func (g Paging) unlessContinued(seq *uint64) *uint64 {
	if g.After != "" {
		return nil
	}
	return seq
}
