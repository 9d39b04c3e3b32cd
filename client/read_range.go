package client

import (
	"cmp"
	"context"
	"iter"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// A rangeProver proves the live keys of a range, and verifies their values.
type rangeProver struct {
	chooser     *proofChooser
	checkpoints *checkpointAcceptor
	values      *valueChecker
	thresholds  *threshold.Set

	answers  *answerProver
	binary   *binaryProver
	segments *segmentProver
	times    *timeProver
}

// list implements Range for a client with verifier keys.
func (rp *rangeProver) list(ctx context.Context, via sender, o RangeOptions, yield func(*Entry) bool) error {
	via, err := rp.checkpoints.startBoundedRead(ctx, via, o.Consistency)
	if err != nil {
		return err
	}
	if o.AsOfTime.IsZero() {
		return rp.listPages(ctx, via, o, yield)
	}
	return rp.chooser.plan(via, readRange, atTime).run(ctx, func(choice proofChoice) error {
		if choice.proof == segmentProof {
			return rp.listFromSegments(ctx, via, o, yield)
		}
		// A first answer turns the time into a seq, which all pages then share.
		size, err := rp.answers.reader(via, choice).sizeAt(ctx, o.AsOfTime, o.Consistency)
		if err != nil || size == 0 {
			return err
		}
		o.Proven.extend(choice.proven(size, rp.checkpoints.history.pinned()))
		o.AsOfSeq, o.AsOfTime = new(size-1), time.Time{}
		return rp.listPages(ctx, via, o, func(e *Entry) bool {
			e.Proven.Signed = true // even if the server declines to sign the pages
			return yield(e)
		})
	})
}

// A rangePage is the proof that was chosen for the next page of a range.
type rangePage struct {
	choice proofChoice
	state  *provenState // set if the proof is in the binary form
}

// provePage chooses the proof of a page, and fetches it unless it is a segment proof.
func (rp *rangeProver) provePage(
	ctx context.Context, via sender, plan *proofPlan, r *stateproof.Request, consistency Consistency,
) (page rangePage, err error) {
	err = plan.run(ctx, func(choice proofChoice) (err error) {
		page.choice = choice
		if choice.isBinary() {
			page.state, err = rp.binary.prove(ctx, via, choice, r, consistency)
		}
		return err
	})
	return page, err
}

// listPages yields the entries of a range without AsOfTime. It chooses the proof for each page, because
// the access key or the server can change during a long list. A segment proof is then used for the rest.
func (rp *rangeProver) listPages(ctx context.Context, via sender, o RangeOptions, yield func(*Entry) bool) error {
	whole := rangeOf(o.Prefix, o.Start, o.End)
	if whole.end != "" && whole.start >= whole.end {
		// The bounds alone show that no key is selected, so there is nothing to prove.
		return nil
	}

	plan := rp.chooser.plan(via, readRange, pointOf(o.AsOfSeq, o.AsOfTime))
	pageSize := min(cmp.Or(o.PageSize, defaultPageSize), stateproof.MaxLimit)
	rest := stateproof.Range{Span: stateproof.Span{Start: []byte(whole.start), End: []byte(whole.end)}, Reverse: o.Reverse}
	erasures := rp.values.newErasureFinder(via)
	var ahead *prefetch[rangePage]
	defer func() { ahead.stop() }()

	for {
		var page rangePage
		var err error
		rest.Limit = limitTo(pageSize, o.Limit)
		if ahead != nil {
			page, err = ahead.wait()
		} else {
			page, err = rp.provePage(ctx, via, plan, o.requestFor(rest), o.Consistency)
		}
		if err != nil {
			return err
		}
		if !page.choice.isBinary() {
			return rp.listFromSegments(ctx, via, o, yield)
		}

		// A page that continues a cursor must show the cursor's state (rule 7 of
		// docs/reference/format/cursor.md).
		s := page.state
		if err := rp.checkpoints.admitPart(ctx, via, s.Size, 0); err != nil {
			return err
		}

		// The proof or the signed answer determines both the page and the rest of the range. No
		// unverified cursor is used, with which the server could skip keys between pages.
		var live []tlog.Record
		var hasRest bool
		if live, rest, hasRest, err = s.pageOf(rest); err != nil {
			return invalidProof("leaf", "%w", err)
		}

		reachesLimit := o.Limit > 0 && uint64(len(live)) >= o.Limit
		if reachesLimit {
			live = live[:o.Limit]
		}

		// An empty ledger has no keys, and no seq that could fix the state of a next page.
		if !hasRest || reachesLimit || s.Size == 0 {
			_, err := rp.yieldPage(ctx, via, erasures, s, live, &o, yield)
			return err
		}

		// From here on, o selects the entries after this page, in the same state.
		o.Start, o.End = string(rest.Start), string(rest.End)
		o.AsOfSeq, o.Consistency = new(s.Size-1), Consistency{}
		o.Limit -= min(o.Limit, uint64(len(live)))

		// The prefetch asks for a whole page, which could be more than a list with a limit needs.
		if o.ReadAhead && o.Limit == 0 {
			rest.Limit = pageSize
			next := o.requestFor(rest)
			ahead = startPrefetch(ctx, func(ctx context.Context) (rangePage, error) {
				return rp.provePage(ctx, via, plan, next, Consistency{})
			})
		}
		if wantsMore, err := rp.yieldPage(ctx, via, erasures, s, live, &o, yield); !wantsMore {
			return err
		}
	}
}

// requestFor returns the request for one page of the range.
func (o *RangeOptions) requestFor(page stateproof.Range) *stateproof.Request {
	r := &stateproof.Request{Values: !o.KeysOnly, Ranges: []stateproof.Range{page}}
	if o.AsOfSeq != nil {
		r.AsOf = *o.AsOfSeq + 1
	}
	return r
}

// yieldPage yields the entries of the live records that s proves. It reports whether the caller wants more.
func (rp *rangeProver) yieldPage(
	ctx context.Context, via sender, erasures *erasureFinder, s *provenState, live []tlog.Record,
	o *RangeOptions, yield func(*Entry) bool,
) (wantsMore bool, _ error) {
	o.Proven.extend(s.proven)
	listRun := func(run []tlog.Record) iter.Seq2[*Entry, error] {
		return rp.entriesOf(ctx, via, run, s.Size, !o.KeysOnly)
	}
	page := pageReader{state: s, erasures: erasures, values: !o.KeysOnly, list: listRun, canListRuns: !o.Reverse}
	for e, err := range page.entriesOf(ctx, live) {
		if err != nil {
			return false, err
		}
		e.Proven = s.proven
		if !yield(e) {
			return false, nil
		}
	}
	return true, nil
}

// entriesOf lists the entries that correspond to live. live holds the proven live records of a
// range, as of the first asOf entries.
func (rp *rangeProver) entriesOf(
	ctx context.Context, via sender, live []tlog.Record, asOf uint64, values bool,
) iter.Seq2[*Entry, error] {
	list := RangeOptions{AsOfSeq: new(asOf - 1), Limit: uint64(len(live)), KeysOnly: !values}
	if len(live) > 0 {
		list.Start = string(live[0].Key)
	}
	return rp.values.checkedList(ctx, via, live, values, via.listRange(ctx, list))
}
