package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"iter"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// This file has the reads that differ with signed answers. The server can decline each only before its
// first result. Keys, ranges and histories go through a binaryProver.

// sizeAt returns the number of entries whose time is at or before t.
func (ar answerReader) sizeAt(ctx context.Context, t time.Time, consistency Consistency) (uint64, error) {
	q := stateproof.Question{Kind: stateproof.AskKeys, ByTime: true, Time: t.UnixMicro()}
	s, err := ar.ask(ctx, q, consistency)
	if err != nil {
		return 0, err
	}
	return s.Size, nil
}

// pages passes each page of a range, a list of changes or a query to visit, until that returns false. visit
// can change q.Limit.
func (ar answerReader) pages(
	ctx context.Context, q *stateproof.Question, consistency Consistency,
	visit func(*provenState, []tlog.Record) (bool, error),
) error {
	for isFirst := true; ; isFirst = false {
		s, err := ar.ask(ctx, *q, consistency)
		if declined, ok := errors.AsType[*declinedError](err); ok && !isFirst {
			// Another proof would repeat the results that the caller already has.
			return fmt.Errorf("the server has stopped signing the pages; repeat the read: %w", declined.refusal)
		}
		if err != nil {
			return err
		}
		if err := ar.checkpoints.admitPart(ctx, ar.via, s.Size, 0); err != nil {
			return err
		}
		records := verify.Records(s.answer.results)
		turnPage(q, s, records)
		consistency = Consistency{} // The later pages are as of the first.
		wantsMore, err := visit(s, records)
		if err != nil || !wantsMore || !s.answer.More {
			return err
		}
	}
}

// turnPage makes q ask for the results after the records of s, in the same state.
func turnPage(q *stateproof.Question, s *provenState, records []tlog.Record) {
	q.AsOf = s.Size
	q.ByTime = false
	q.Cursor = s.answer.Cursor
	if len(records) == 0 {
		return
	}
	last := &records[len(records)-1]
	switch q.Kind {
	case stateproof.AskChanges:
		q.First = last.Seq + 1
	case stateproof.AskRange:
		q.Start = append(bytes.Clone(last.Key), 0)
	}
}

// verifyRange implements VerifyRange.
func (ar answerReader) verifyRange(
	ctx context.Context, o *CompleteOptions, claim CompleteClaim, yield func(*Complete) bool,
) error {
	q := &stateproof.Question{
		Kind:       stateproof.AskRange,
		Superseded: true,
		AsOf:       claim.atMost,
		AtLeast:    limitTo(o.AsOf, claim.atMost),
		Span:       stateproof.Span{Start: []byte(claim.Start), End: []byte(claim.End)},
		Limit:      o.pageSize(),
	}
	return ar.pages(ctx, q, o.Consistency, func(s *provenState, records []tlog.Record) (bool, error) {
		span := s.answer.Question.Span
		if !s.answer.Scope.Covers(span, nil) {
			return false, &Error{Endpoint: ar.via.d.describe(), Status: http.StatusForbidden, Code: CodeForbidden,
				Detail: "the range extends beyond the prefixes that your access key allows"}
		}
		if s.Size < q.AtLeast {
			return false, beyondEndError(q.AtLeast, s.Size)
		}
		p := &Complete{
			Start:      string(span.Start),
			End:        claim.End,
			AsOf:       s.Size,
			Newest:     records,
			Checkpoint: s.proven.Checkpoint,
			Signed:     true,
		}
		if s.answer.More {
			p.End, p.Next = string(q.Start), base64.RawURLEncoding.EncodeToString(q.Start)
		}
		return yield(p), nil
	})
}

// verifyLatest implements VerifyLatest.
func (ar answerReader) verifyLatest(ctx context.Context, key string, o LatestOptions) (*Latest, error) {
	own := ar.own.versionOf(key)
	q := stateproof.Question{Kind: stateproof.AskKeys, Keys: []stateproof.KeyAt{{Key: key}}, AtLeast: o.AsOf}
	s, err := ar.ask(ctx, q, o.Consistency)
	if err != nil {
		return nil, err
	}
	if s.Size < o.AsOf {
		return nil, beyondEndError(o.AsOf, s.Size)
	}
	if err := own.checkNotLost(Selector{}, s.answer.results[0]); err != nil {
		return nil, err
	}
	return &Latest{AsOf: s.Size, Newest: s.answer.results[0], Checkpoint: s.proven.Checkpoint, Signed: true}, nil
}

func beyondEndError(want, size uint64) error {
	return fmt.Errorf("%w: %d entries are required, but the ledger has only %d", ErrUnprovable, want, size)
}

// changesOf returns the question for the puts and deletes of a prefix, from a seq on.
func changesOf(prefix string, from uint64) *stateproof.Question {
	return &stateproof.Question{
		Kind:  stateproof.AskChanges,
		Span:  stateproof.PrefixSpan(prefix),
		First: from,
		Limit: maxRun,
	}
}

// runOf returns one page of the changes that q selects. The ledger must have size entries, more than q.First.
func (ar answerReader) runOf(ctx context.Context, q *stateproof.Question, size uint64) (run recordRun, err error) {
	q.AtLeast = size
	err = ar.pages(ctx, q, Consistency{}, func(s *provenState, records []tlog.Record) (bool, error) {
		run = recordRun{records: records, next: s.Size, proven: s.proven}
		if s.answer.More {
			run.next = q.First
		} else if s.Size < size {
			return false, beyondEndError(size, s.Size)
		}
		return false, nil
	})
	return run, err
}

// listChanges implements Entries.
func (ar answerReader) listChanges(ctx context.Context, o EntriesOptions, yield func(*Entry) bool) error {
	ar.via = ar.via.requiring(o.After)
	q := changesOf(o.Prefix, o.From)
	left := cmp.Or(o.Limit, math.MaxUint64)
	q.Values = !o.KeysOnly
	q.AtLeast = o.From
	q.Limit = min(cmp.Or(o.PageSize, defaultPageSize), left)
	erasures := ar.values.newErasureFinder(ar.via)
	return ar.pages(ctx, q, o.Consistency, func(s *provenState, records []tlog.Record) (bool, error) {
		if s.Size < o.From && o.BeyondEnd != nil {
			o.BeyondEnd(s.Size)
		}
		o.Proven.extend(s.proven)
		return ar.yieldPage(ctx, erasures, s, records, &left, yield)
	})
}

// query implements Query, without its filters.
func (ar answerReader) query(ctx context.Context, name string, o *QueryOptions, yield func(*Entry) bool) error {
	left := cmp.Or(o.Limit, math.MaxUint64)
	q := &stateproof.Question{
		Kind:       stateproof.AskQuery,
		Index:      name,
		Eq:         o.Eq,
		From:       o.From,
		To:         o.To,
		Superseded: o.History,
		Reverse:    o.Reverse,
		Values:     !o.KeysOnly,
		Limit:      min(cmp.Or(o.PageSize, defaultPageSize), left),
		ByTime:     !o.AsOfTime.IsZero(),
		Time:       o.AsOfTime.UnixMicro(),
	}
	if o.AsOfSeq != nil {
		q.AsOf = *o.AsOfSeq + 1
	}
	erasures := ar.values.newErasureFinder(ar.via)
	t := ar.via.trail
	q.Cursor = []byte(t.restart)
	isFirst := true
	seen := make(map[uint64]bool) // a version with several rows can be on several pages
	return ar.pages(ctx, q, o.Consistency, func(s *provenState, records []tlog.Record) (bool, error) {
		a := s.answer
		definition, _, err := index.ParseDefinition(a.Definition)
		if err != nil {
			// Unreachable: Entries.Results has parsed the definition for verify.CheckAnswer.
			return false, invalidProof("document", "%w", err)
		}
		if err := t.checkIndex(name, definition.ID, a.Supplement); err != nil {
			return false, err
		}
		if isFirst {
			isFirst = false
			o.OnCoverage(IndexCoverage{Uncovered: a.Uncovered, Exact: a.Exact, OnlyErased: a.isOnlyErased})
		}
		t.beginPage(placeRow, string(s.answer.Question.Cursor), t.fact("distinct") == "")
		records = slices.DeleteFunc(records, func(r tlog.Record) bool {
			isRepeated := seen[r.Seq]
			seen[r.Seq] = true
			return isRepeated
		})
		o.Proven.extend(s.proven)
		return ar.yieldPage(ctx, erasures, s, records, &left, yield)
	})
}

// yieldPage yields the entries of up to *left records of a query or a list of changes, and counts them
// down. It reports whether more are wanted.
func (ar answerReader) yieldPage(
	ctx context.Context, erasures *erasureFinder, s *provenState, records []tlog.Record, left *uint64,
	yield func(*Entry) bool,
) (bool, error) {
	q := s.answer.Question
	listRun := func(run []tlog.Record) iter.Seq2[*Entry, error] {
		o := EntriesOptions{From: run[0].Seq, Prefix: string(q.Start), Limit: uint64(len(run)), KeysOnly: !q.Values}
		return ar.values.checkedList(ctx, ar.via, run, q.Values, ar.via.withMinEntries(s.Size).listEntries(ctx, o))
	}
	page := pageReader{state: s, erasures: erasures, values: q.Values, list: listRun, canListRuns: q.Kind == stateproof.AskChanges}
	for e, err := range page.entriesOf(ctx, records) {
		if err != nil {
			return false, err
		}
		e.Proven = s.proven
		*left--
		if !yield(e) || *left == 0 {
			return false, nil
		}
	}
	return true, nil
}
