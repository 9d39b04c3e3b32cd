package client

import (
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

const (
	// maxSharedProofKeys is the largest number of keys of a call that shares its request.
	maxSharedProofKeys = 64
	// sharedKeyBytes is the least that a key counts toward a shared request, which keeps the request
	// within stateproof.MaxKeys.
	sharedKeyBytes = maxSharedBytes / (stateproof.MaxKeys - maxSharedProofKeys)
)

// A stateResult is the result of a shared request for one of its calls.
type stateResult struct {
	state *provenState
	err   error
}

// A keySelection is the result of selectKeys.
type keySelection struct {
	selections []selection // one per key
	size       uint64      // of the state
	position   string      // of the state; not proven
}

// selectKeys proves the newest version of each key, in the one state that r selects. It returns
// errNoStateProof unless it has proven all of them.
func (sp *stateProver) selectKeys(ctx context.Context, keys []string, r stateproof.Request, consistency Consistency) (out keySelection, _ error) {
	own := make([]ownVersion, len(keys))
	for i, key := range keys {
		own[i] = sp.c.own.versionOf(key)
	}
	var sel Selector
	if r.AsOf > 0 {
		sel = AsOfSeq(r.AsOf - 1)
	}
	out.selections = make([]selection, len(keys))
	for done := 0; done == 0 || done < len(keys); {
		page := sp.c.firstRequestOf(keys[done:])
		s, err := sp.proveKeys(ctx, page, r, consistency)
		if err != nil {
			return out, err
		}
		for _, key := range page {
			if out.selections[done], err = s.selectKey(key); err == nil {
				err = own[done].checkNotLost(sel, out.selections[done].record)
			}
			done++
			if err != nil {
				return out, err
			}
		}
		out.size, out.position = s.Size, s.position()
		if len(page) == 0 {
			break
		}
		r.AsOf, consistency = s.Size, Consistency{}
	}
	return out, nil
}

// proveKeys proves keys in one request, which concurrent reads of the newest state share.
func (sp *stateProver) proveKeys(ctx context.Context, keys []string, r stateproof.Request, consistency Consistency) (*provenState, error) {
	send := func(ctx context.Context, calls [][]string) ([]stateResult, error) {
		r := r
		for _, keys := range calls {
			for _, key := range keys {
				r.Keys = append(r.Keys, []byte(key))
			}
		}
		s, err := sp.prove(ctx, &r, consistency)
		if err != nil && !isVerdict(err) && !errors.Is(err, errNoStateProof) {
			return nil, err
		}
		return slices.Repeat([]stateResult{{s, err}}, len(calls)), nil
	}
	if !r.Values || r.AsOf > 0 || consistency.Stale || len(keys) > maxSharedProofKeys || !sp.c.canShare(ctx) {
		results, err := send(ctx, [][]string{keys})
		if err != nil {
			return nil, err
		}
		return results[0].state, results[0].err
	}
	shared, size := &sp.gets, 0
	if r.WholeLedger {
		shared = &sp.snapshots
	}
	for _, key := range keys {
		size += sharedKeyBytes + 1 + len(key)
	}
	result, err := shared.do(ctx, slices.Clone(keys), size, send)
	if err != nil {
		return nil, err
	}
	return result.state, result.err
}

// selectKey returns the newest version of a requested key.
func (s *provenState) selectKey(key string) (out selection, err error) {
	if s.answer != nil {
		out.record = s.answer.byKey[stateproof.KeyAt{Key: key}]
	} else if out.record, err = s.state.Newest([]byte(key)); err != nil {
		return out, invalidProof("leaf", "%w", err)
	}
	out.proven = s.proven
	if out.record != nil {
		out.content, err = s.contentOf(out.record)
	}
	return out, err
}

// readValues is like selectKeys, but returns the live values. It reads those that the proof omits.
func (sp *stateProver) readValues(ctx context.Context, keys []string, r stateproof.Request, consistency Consistency) (*Values, error) {
	r.Values = true
	found, err := sp.selectKeys(ctx, keys, r, consistency)
	if err != nil {
		return nil, err
	}
	out := &Values{Values: make([]*Value, len(keys)), AsOf: found.size, position: found.position}
	var omitted []int
	for i := range found.selections {
		switch s := &found.selections[i]; {
		case !isLive(s.record):
		case s.content.HasValue:
			out.Values[i] = valueOf(s.record, s.content, s.proven)
		default:
			omitted = append(omitted, i)
		}
	}
	kp := &keyProver{c: sp.c, acceptsMissingKey: true}
	return out, proveEach(ctx, len(omitted), func(ctx context.Context, i int) (err error) {
		out.Values[omitted[i]], err = kp.readSelected(ctx, &found.selections[omitted[i]], consistency)
		return err
	})
}
