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

func (s *txSnapshot) attachTo(ctx context.Context) context.Context {
	if s.state == nil {
		return ctx
	}
	return withRequiredPosition(ctx, s.state.position)
}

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
		return nil, fmt.Errorf("client: %w: the server reports no position for a transaction's reads; "+
			"if the cluster is below feature level 5, finish its upgrade with scribe upgrade confirm", errors.ErrUnsupported)
	}
	s.state = state
	return state.Values, nil
}

// selectProvenState returns the state that a current signed checkpoint covers, with the values of
// either all keys or none.
func (s *txSnapshot) selectProvenState(ctx context.Context, keys []string) (*Values, error) {
	if !s.c.opts.InclusionOnly {
		state, err := s.c.states.readValues(ctx, keys, stateproof.Request{WholeLedger: true}, Consistency{})
		if (err == nil && state.position != "") || (err != nil && !errors.Is(err, errNoStateProof)) {
			return state, err
		}
	}
	size, err := s.c.versions.proveStateSize(ctx, GetOptions{})
	if err != nil {
		return nil, proofRequestError("selecting the state to read", err)
	}
	state, err := s.c.fetchValues(ctx, nil, GetOptions{Version: AsOfSeq(max(size, 1) - 1)})
	if err == nil && state.AsOf != size {
		err = shortProofError(state.AsOf, size)
	}
	return state, err
}

// readKeys returns the live version of each key, or nil.
func (s *txSnapshot) readKeys(ctx context.Context, keys []string) (values []*Value, err error) {
	if s.state == nil {
		if values, err = s.openWith(ctx, keys); err != nil {
			return nil, err
		}
	}
	if !s.c.verifiesReads() || len(values) == len(keys) {
		return s.c.fetchRemaining(ctx, keys, values, s.state)
	}
	if s.state.AsOf > 0 && !s.c.opts.InclusionOnly {
		if read, err := s.c.states.readValues(s.attachTo(ctx), keys, stateproof.Request{AsOf: s.state.AsOf}, Consistency{}); err == nil {
			return read.Values, nil
		} else if !errors.Is(err, errNoStateProof) {
			return nil, err
		}
	}
	return s.c.versions.proveValues(s.attachTo(ctx), keys, s.state.AsOf, GetOptions{})
}

// readRange lists a range without a limit. The snapshot must be open.
func (s *txSnapshot) readRange(ctx context.Context, o TxRangeOptions, pageSize uint64) iter.Seq2[*Entry, error] {
	if s.state.AsOf == 0 {
		return func(func(*Entry, error) bool) {}
	}
	return s.c.Range(s.attachTo(ctx), RangeOptions{Prefix: o.Prefix, Start: o.Start, End: o.End, AsOfSeq: new(s.state.AsOf - 1),
		PageSize: pageSize, Reverse: o.Reverse, KeysOnly: o.KeysOnly, Consistency: Consistency{Stale: !s.c.verifiesReads()}})
}
