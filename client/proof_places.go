package client

import (
	"cmp"
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// A state proof has one size. Places that are at most maxPlaceGap entries apart share one anyway, and
// the client reads the entries between them, up to stateproof.MaxFollowing.
const maxPlaceGap = 64

// provePlaces proves the newest version of each key among its first Before entries, or in the current state
// if Before is 0. The result has nil for a key without a version.
// isSigned indicates that it rests on signed answers.
func (wc *writeChecker) provePlaces(
	ctx context.Context, via sender, places []stateproof.KeyAt,
) (_ map[stateproof.KeyAt]*tlog.Record, isSigned bool, _ error) {
	places = slices.Compact(slices.SortedFunc(slices.Values(places), func(a, b stateproof.KeyAt) int {
		return cmp.Or(cmp.Compare(a.Before, b.Before), cmp.Compare(a.Key, b.Key))
	}))
	records := make([]*tlog.Record, len(places))
	err := wc.chooser.plan(via, readKey, atSeq).run(ctx, func(choice proofChoice) error {
		isSigned = choice.proof == signedAnswer
		switch choice.proof {
		case signedAnswer:
			return wc.askPlaces(ctx, via, choice, places, records)
		case stateProof:
			starts := groupPlaces(places)
			return proveEach(ctx, len(starts)-1, func(ctx context.Context, i int) error {
				from, to := starts[i], starts[i+1]
				return wc.proveClosePlaces(ctx, via, choice, places[from:to], records[from:to])
			})
		}
		return proveEach(ctx, len(places), func(ctx context.Context, i int) (err error) {
			records[i], err = wc.provePlace(ctx, via, places[i])
			return err
		})
	})
	if err != nil {
		return nil, false, err
	}
	found := make(map[stateproof.KeyAt]*tlog.Record, len(places))
	for i, place := range places {
		found[place] = records[i]
	}
	return found, isSigned, nil
}

func keysOfPlaces(places []stateproof.KeyAt) []string {
	keys := make([]string, len(places))
	for i, place := range places {
		keys[i] = place.Key
	}
	return keys
}

// askPlaces fills out from signed answers.
func (wc *writeChecker) askPlaces(ctx context.Context, via sender, choice proofChoice, places []stateproof.KeyAt, out []*tlog.Record) error {
	for len(places) > 0 {
		page := places[:len(via.d.firstRequestOf(keysOfPlaces(places)))]
		s, err := wc.answers.reader(via, choice).ask(ctx, stateproof.Question{Kind: stateproof.AskKeys, Keys: page}, Consistency{})
		if err != nil {
			return err
		}
		for i, place := range page {
			out[i] = s.answer.byKey[place]
		}
		places, out = places[len(page):], out[len(page):]
	}
	return nil
}

// groupPlaces returns the index at which each group of close places starts, followed by their number.
func groupPlaces(sorted []stateproof.KeyAt) (starts []int) {
	var first, last uint64 // of the current group
	for i, place := range sorted {
		isClose := last > 0 && place.Before-last <= maxPlaceGap && place.Before-first <= stateproof.MaxFollowing
		if i == 0 || (place.Before != last && !isClose) {
			starts = append(starts, i)
			first = place.Before
		}
		last = place.Before
	}
	return append(starts, len(sorted))
}

// proveClosePlaces fills out from the state at the first place, and the entries up to the last.
func (wc *writeChecker) proveClosePlaces(
	ctx context.Context, via sender, choice proofChoice, places []stateproof.KeyAt, out []*tlog.Record,
) error {
	between := stateproof.Run{First: places[0].Before, End: places[len(places)-1].Before}
	keys := slices.Compact(slices.Sorted(slices.Values(keysOfPlaces(places))))
	state, err := wc.binary.selectKeys(ctx, via, choice, keys, stateproof.Request{AsOf: between.First}, Consistency{})
	if err != nil {
		return err
	}
	newest := make(map[string]*tlog.Record)
	for i, key := range keys {
		newest[key] = state.selections[i].record
	}
	var entries *provenState
	if between.First < between.End {
		entries, err = wc.answers.proveEntries(ctx, via, stateproof.AnswerRequest{Included: []stateproof.Run{between}})
		if err != nil {
			return err
		}
	}
	seq := between.First
	for i, place := range places {
		for ; seq < place.Before; seq++ {
			r := entries.answer.At(seq)
			if r == nil {
				return declined(ErrUnprovable) // Each key then gets a proof of its own.
			}
			if r.Op != tlog.OpSegment {
				newest[string(r.Key)] = r
			}
		}
		out[i] = newest[place.Key]
	}
	return nil
}

func (wc *writeChecker) provePlace(ctx context.Context, via sender, place stateproof.KeyAt) (*tlog.Record, error) {
	var at Selector
	if place.Before > 0 {
		at = AsOfSeq(place.Before - 1)
	}
	s, err := wc.versions.proveSelected(ctx, via, place.Key, at, Consistency{})
	if err != nil {
		return nil, err
	}
	return s.record, nil
}
