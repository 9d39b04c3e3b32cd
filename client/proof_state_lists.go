package client

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// listRange implements Range without AsOfTime. If it returns errNoStateProof, o selects the entries
// that it has not yielded.
func (sp *stateProver) listRange(ctx context.Context, o *RangeOptions, yield func(*Entry) bool) error {
	whole := rangeOf(o.Prefix, o.Start, o.End)
	if whole.end != "" && whole.start >= whole.end {
		return nil
	}
	pageSize := min(cmp.Or(o.PageSize, defaultPageSize), stateproof.MaxLimit)
	rest := stateproof.Range{Span: stateproof.Span{Start: []byte(whole.start), End: []byte(whole.end)}, Reverse: o.Reverse}
	var ahead *prefetch[*provenState]
	defer func() { ahead.stop() }()
	for hasRest := true; hasRest; {
		rest.Limit = min(pageSize, cmp.Or(o.Limit, pageSize))
		r := stateproof.Request{Values: !o.KeysOnly, Ranges: []stateproof.Range{rest}}
		if o.AsOfSeq != nil {
			r.AsOf = *o.AsOfSeq + 1
		}
		var s *provenState
		var err error
		if ahead != nil {
			s, err = ahead.wait()
		} else {
			s, err = sp.prove(ctx, &r, o.Consistency)
		}
		if err != nil {
			return err
		}
		var live []tlog.Record
		if live, rest, hasRest, err = s.pageOf(rest); err != nil {
			return invalidProof("leaf", "%w", err)
		}
		if o.ReadAhead && o.Limit == 0 && hasRest {
			rest.Limit = pageSize
			next := &stateproof.Request{Values: !o.KeysOnly, Ranges: []stateproof.Range{rest}, AsOf: s.Size}
			ahead = startPrefetch(ctx, func(ctx context.Context) (*provenState, error) { return sp.prove(ctx, next, Consistency{}) })
		}
		isLast := o.Limit > 0 && uint64(len(live)) >= o.Limit
		if isLast {
			live = live[:o.Limit]
		}
		for e, err := range s.entriesOf(live, !o.KeysOnly, !o.Reverse, func(run []tlog.Record) iter.Seq2[*Entry, error] {
			return sp.c.ranges.entriesOf(ctx, run, s.Size, !o.KeysOnly)
		}) {
			if err != nil {
				return err
			}
			e.Proven = s.proven
			if !yield(e) {
				return nil
			}
		}
		if isLast || s.Size == 0 {
			return nil
		}
		o.Start, o.End, o.AsOfSeq, o.Consistency = string(rest.Start), string(rest.End), new(s.Size-1), Consistency{}
		o.Limit -= min(o.Limit, uint64(len(live)))
	}
	return nil
}

// pageOf returns the live versions in the proven part of r, in its order, and what remains of r.
func (s *provenState) pageOf(r stateproof.Range) (live []tlog.Record, rest stateproof.Range, hasRest bool, err error) {
	if a := s.answer; a != nil {
		live = verify.Records(a.results)
		if a.More && r.Reverse {
			r.End = live[len(live)-1].Key
		} else if a.More {
			r.Start = append(bytes.Clone(live[len(live)-1].Key), 0)
		}
		return live, r, a.More, nil
	}
	var span stateproof.Span
	if len(s.Spans) > 0 {
		span = s.Spans[0]
	}
	if rest, hasRest, err = r.After(span); err == nil {
		live, err = s.state.Range(span)
	}
	live = slices.DeleteFunc(live, func(r tlog.Record) bool { return r.Op != tlog.OpPut })
	if r.Reverse {
		slices.Reverse(live)
	}
	return live, rest, hasRest, err
}

// entriesOf yields the entries of records. It calls list for those that the proof does not complete: for
// runs of them if canListRuns is set, and otherwise for each.
func (s *provenState) entriesOf(records []tlog.Record, values, canListRuns bool,
	list func([]tlog.Record) iter.Seq2[*Entry, error]) iter.Seq2[*Entry, error] {
	isComplete := func(r tlog.Record) bool {
		return r.Op != tlog.OpPut || (values && s.ClaimedValue(r.Seq) != nil) || (!values && !verify.IsEncrypted(&r))
	}
	return listOf(func(yield func(*Entry) bool) error {
		for len(records) > 0 {
			n := 1
			if isComplete(records[0]) {
				if e, err := s.entryOf(&records[0], values); err != nil || !yield(e) {
					return err
				}
			} else {
				for i := len(records) - 1; canListRuns && n == 1 && i > 0; i-- { // one request up to the last of them
					if !isComplete(records[i]) {
						n = i + 1
					}
				}
				for e, err := range list(records[:n]) {
					if err != nil || !yield(e) {
						return err
					}
				}
			}
			records = records[n:]
		}
		return nil
	})
}

// entryOf returns the entry of a record, with its value if that is wanted.
func (s *provenState) entryOf(r *tlog.Record, withValue bool) (*Entry, error) {
	e, batch := entryOf(r), s.ClaimedBatch(r.Seq)
	e.Batch = (Batch{FirstSeq: batch.First, Count: batch.End - batch.First})
	if !withValue {
		return e, nil
	}
	c, err := s.contentOf(r)
	e.Value, e.HasValue, e.Subject, e.Salt = c.Value, c.HasValue, c.Subject, c.Salt
	return e, err
}

// proveVersions continues a walk with a state proof of the versions below before, or of the newest
// ones if before is 0.
func (sp *stateProver) proveVersions(ctx context.Context, w *versionWalk, before uint64, consistency Consistency) ([]tlog.Record, error) {
	w.state = nil
	s, err := sp.prove(ctx, &stateproof.Request{Values: w.values, AsOf: before,
		Histories: []stateproof.History{{Key: []byte(w.key), Limit: min(w.limit, stateproof.MaxLimit)}}}, consistency)
	if err != nil {
		return nil, err
	}
	var versions []tlog.Record
	var isAll bool
	if s.answer != nil {
		versions, isAll = verify.Records(s.answer.results), !s.answer.More
	} else if versions, isAll, err = s.state.Versions([]byte(w.key)); err != nil {
		return nil, invalidProof("leaf", "%w", err)
	}
	w.state, w.rest = s, 0
	if !isAll {
		w.rest = versions[len(versions)-1].Seq
	}
	return versions, nil
}
