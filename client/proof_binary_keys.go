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

// keySharers combine concurrent reads of keys. Only snapshots need the whole ledger.
type keySharers struct {
	gets, snapshots sharer[[]string, stateResult]
}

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
	proven     Proven
}

// selectKeys proves the newest version of each key, in the one state that r selects.
func (bp *binaryProver) selectKeys(
	ctx context.Context, via sender, choice proofChoice, keys []string, r stateproof.Request,
	consistency Consistency,
) (keySelection, error) {
	own := make([]ownVersion, len(keys))
	for i, key := range keys {
		own[i] = bp.own.versionOf(key)
	}
	var sel Selector
	if r.AsOf > 0 {
		sel = AsOfSeq(r.AsOf - 1)
	}
	selections := make([]selection, 0, len(keys))
	for { // Even without keys, one request selects the state.
		page := via.d.firstRequestOf(keys[len(selections):])
		s, err := bp.proveKeys(ctx, via, choice, page, r, consistency)
		if err != nil {
			return keySelection{}, err
		}
		for _, key := range page {
			selected, err := s.selectKey(key)
			if err != nil {
				return keySelection{}, err
			}
			if err := own[len(selections)].checkNotLost(sel, selected.record); err != nil {
				return keySelection{}, err
			}
			selections = append(selections, selected)
		}
		if len(selections) == len(keys) {
			return keySelection{selections: selections, size: s.Size, position: s.position(), proven: s.proven}, nil
		}
		// The remaining keys must come from the same state.
		r.AsOf = s.Size
		consistency = Consistency{}
	}
}

// proveKeys proves keys in one request, which concurrent reads of the newest state share.
func (bp *binaryProver) proveKeys(
	ctx context.Context, via sender, choice proofChoice, keys []string, r stateproof.Request,
	consistency Consistency,
) (*provenState, error) {
	prove := func(ctx context.Context, calls [][]string) (*provenState, error) {
		r := r
		for _, keys := range calls {
			for _, key := range keys {
				r.Keys = append(r.Keys, []byte(key))
			}
		}
		return bp.prove(ctx, via, choice, &r, consistency)
	}
	readsNewestValues := r.Values && r.AsOf == 0 && !consistency.Stale
	if !readsNewestValues || len(keys) > maxSharedProofKeys || !via.canShare(ctx) {
		return prove(ctx, [][]string{keys})
	}

	send := func(ctx context.Context, calls [][]string) ([]stateResult, error) {
		s, err := prove(ctx, calls)
		// Each call repeats a failed request alone. That would hide a lie, and cannot overcome a refusal.
		isFinal := err == nil || isVerdict(err) || errors.As(err, new(*declinedError))
		if !isFinal {
			return nil, err
		}
		return slices.Repeat([]stateResult{{state: s, err: err}}, len(calls)), nil
	}
	size := 0
	for _, key := range keys {
		size += sharedKeyBytes + 1 + len(key)
	}
	result, err := bp.sharerFor(choice, r.WholeLedger).do(ctx, slices.Clone(keys), size, send)
	if err != nil {
		return nil, err
	}
	return result.state, result.err
}

func (bp *binaryProver) sharerFor(choice proofChoice, isSnapshot bool) *sharer[[]string, stateResult] {
	sharers := &bp.sharedStates
	if choice.proof == signedAnswer {
		sharers = &bp.sharedAnswers
	}
	if isSnapshot {
		return &sharers.snapshots
	}
	return &sharers.gets
}
