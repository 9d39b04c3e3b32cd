package client

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// A txSnapshot is the state of the ledger that one attempt of a transaction reads. The first read
// selects it, and is linearizable. Every later request, including the commit, requires the ledger
// to contain the snapshot's position. No request is therefore served from a history in which the
// snapshot's seqs belong to other entries.
type txSnapshot struct {
	c     *Client
	state *Values // nil until the first read
}

// position returns the position of the state, or "" before the first read.
func (s *txSnapshot) position() string {
	if s.state == nil {
		return ""
	}
	return s.state.position
}

// sender returns the sender of the attempt's next read.
func (s *txSnapshot) sender() sender { return s.c.direct().requiring(s.position()) }

// open fixes the ledger state that the attempt reads, unless an earlier read has fixed it.
func (s *txSnapshot) open(ctx context.Context) (err error) {
	if s.state == nil {
		_, err = s.openWith(ctx, nil)
	}
	return err
}

// openWith selects the state, and returns any values that the same request has read. They are the
// values of a prefix of keys.
func (s *txSnapshot) openWith(ctx context.Context, keys []string) ([]*Value, error) {
	var state *Values
	var err error
	if s.c.verifiesReads() {
		state, err = s.selectProvenState(ctx, keys)
	} else {
		state, err = s.c.readNewestState(ctx, keys)
	}
	switch {
	case err != nil:
		return nil, err
	case state.position == "":
		return nil, fmt.Errorf("client: %w: the server reports no position for a transaction's reads", errors.ErrUnsupported)
	}
	s.state = state
	return state.Values, nil
}

// selectProvenState returns the state that a current signed checkpoint covers, with the values of
// either all keys or none.
func (s *txSnapshot) selectProvenState(ctx context.Context, keys []string) (state *Values, err error) {
	via := s.sender()
	plan := s.c.chooser.plan(via, readKey, atNewest).allowingInclusion(false)
	err = plan.run(ctx, func(choice proofChoice) (err error) {
		if choice.isBinary() {
			state, err = s.c.versions.getTogether(ctx, via, choice, keys, stateproof.Request{WholeLedger: true}, GetOptions{})
			if err != nil || state.position != "" {
				return err
			}
			// The proof has no position, so a plain read must supply one.
		}
		state, err = s.selectStateWithoutValues(ctx, via)
		return err
	})
	return state, err
}

// selectStateWithoutValues proves the size of the newest state, and asks for its position.
func (s *txSnapshot) selectStateWithoutValues(ctx context.Context, via sender) (*Values, error) {
	size, err := s.c.versions.proveStateSize(ctx, via, GetOptions{})
	if err != nil {
		return nil, proofRequestError("selecting the state to read", err)
	}
	state, err := via.fetchValues(ctx, nil, GetOptions{Version: AsOfSeq(max(size, 1) - 1)})
	if err != nil {
		return state, err
	}
	if state.AsOf != size {
		return state, shortProofError(state.AsOf, size)
	}
	return state, nil
}

// readKeys returns the live version of each key, or nil.
func (s *txSnapshot) readKeys(ctx context.Context, keys []string) (values []*Value, err error) {
	if s.state == nil {
		if values, err = s.openWith(ctx, keys); err != nil {
			return nil, err
		}
	}
	if !s.c.verifiesReads() || len(values) == len(keys) {
		return s.c.direct().fetchRemaining(ctx, keys, values, s.state)
	}
	return s.proveKeys(ctx, keys)
}

// proveKeys is readKeys for a client with verifier keys. The snapshot must be open.
func (s *txSnapshot) proveKeys(ctx context.Context, keys []string) (values []*Value, err error) {
	if s.state.AsOf == 0 {
		return make([]*Value, len(keys)), nil
	}
	via := s.sender()
	plan := s.c.chooser.plan(via, readKey, atSeq).allowingInclusion(false)
	err = plan.run(ctx, func(choice proofChoice) (err error) {
		var read *Values
		if choice.isBinary() {
			read, err = s.c.versions.getTogether(ctx, via, choice, keys, stateproof.Request{AsOf: s.state.AsOf}, GetOptions{})
		} else {
			read, err = s.c.versions.getEach(ctx, via, keys, s.state.AsOf, GetOptions{})
		}
		if err != nil {
			return err
		}
		values = read.Values
		return nil
	})
	return values, err
}

// readRange lists a range without a limit. The snapshot must be open.
func (s *txSnapshot) readRange(ctx context.Context, o TxRangeOptions, pageSize uint64) iter.Seq2[*Entry, error] {
	if s.state.AsOf == 0 {
		return func(func(*Entry, error) bool) {}
	}
	return s.c.rangeVia(ctx, s.sender(), RangeOptions{
		Prefix:      o.Prefix,
		Start:       o.Start,
		End:         o.End,
		AsOfSeq:     new(s.state.AsOf - 1),
		PageSize:    pageSize,
		Reverse:     o.Reverse,
		KeysOnly:    o.KeysOnly,
		Consistency: Consistency{Stale: !s.c.verifiesReads()},
	})
}
