package client

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// history implements History for a client with verifier keys. The versions come from proofs, and the
// server's list supplies only their values.
func (kp *keyProver) history(
	ctx context.Context, via sender, key string, o HistoryOptions, yield func(*Entry) bool,
) error {
	via, err := kp.checkpoints.startBoundedRead(ctx, via, o.Consistency)
	if err != nil {
		return err
	}
	plan := kp.chooser.plan(via, readHistory, o.point()).allowingInclusion(o.InclusionOnly)
	return kp.listVersions(ctx, via, plan, key, o, yield)
}

// completeHistory is like history for a linearizable read, but never settles for inclusion.
func (kp *keyProver) completeHistory(
	ctx context.Context, via sender, key string, o HistoryOptions, yield func(*Entry) bool,
) error {
	return kp.listVersions(ctx, via, kp.chooser.plan(via, readHistory, o.point()), key, o, yield)
}

func (o *HistoryOptions) point() readPoint { return pointOf(o.Before, time.Time{}) }

func (kp *keyProver) listVersions(
	ctx context.Context, via sender, plan *proofPlan, key string, o HistoryOptions, yield func(*Entry) bool,
) error {
	return plan.run(ctx, func(choice proofChoice) error {
		if choice.proof == inclusionProof {
			return kp.listIncludedVersions(ctx, via, choice, key, o, yield)
		}
		return kp.listAllVersions(ctx, via, plan, choice, key, o, yield)
	})
}

// listAllVersions yields the versions, and proves that none is omitted.
func (kp *keyProver) listAllVersions(
	ctx context.Context, via sender, plan *proofPlan, choice proofChoice, key string, o HistoryOptions,
	yield func(*Entry) bool,
) error {
	w := kp.newVersionWalk(via, plan, key, cmp.Or(o.PageSize, defaultPageSize))
	w.consistency = o.Consistency
	w.values = o.Values
	if o.Limit > 0 {
		w.limit = min(w.limit, o.Limit)
	}
	if o.Before != nil {
		w.sel = AsOfSeq(max(*o.Before, 1) - 1)
	}
	own := kp.own.versionOf(key)
	var records []tlog.Record
	err := kp.age.retryIfOutdated(func() (err error) {
		records, err = w.start(ctx, choice)
		return err
	})
	if err != nil {
		return proofRequestError("proving the key's versions", err)
	}
	if err := kp.checkpoints.admitPart(ctx, via, w.proven.AsOf, w.sel.before()); err != nil {
		return err
	}
	switch {
	case o.acceptsUnwritten && len(records) == 0:
		return nil
	case o.Before != nil && (len(records) == 0 || *o.Before == 0):
		return kp.checkWritten(ctx, via, key, o.Consistency)
	case len(records) == 0:
		return cmp.Or(own.checkNotLost(w.sel, nil), via.d.absenceError(w.sel, nil, w.proven))
	}
	if err := own.checkNotLost(w.sel, &records[0]); err != nil {
		return err
	}
	return proofRequestError("reading the key's history", kp.yieldVersions(ctx, via, w, records, o, yield))
}

// checkWritten returns a proven "not found" error if the key has no version at all.
func (kp *keyProver) checkWritten(ctx context.Context, via sender, key string, consistency Consistency) error {
	s, err := kp.proveSelected(ctx, via, key, Selector{}, consistency)
	if err == nil && s.record == nil {
		return via.d.absenceError(Selector{}, nil, s.proven)
	}
	return err
}

// yieldVersions yields records, and then the remaining versions of the walk.
func (kp *keyProver) yieldVersions(
	ctx context.Context, via sender, w *versionWalk, records []tlog.Record, o HistoryOptions,
	yield func(*Entry) bool,
) (err error) {
	list := func(records []tlog.Record) iter.Seq2[*Entry, error] {
		return listOf(func(yield func(*Entry) bool) error { return kp.versionsOf(ctx, via, records, o, yield) })
	}
	erasures := kp.values.newErasureFinder(via)
	for count := uint64(0); len(records) > 0; {
		if o.Limit > 0 {
			records = records[:min(uint64(len(records)), o.Limit-count)]
		}
		entries := list(records)
		if w.state != nil {
			page := pageReader{state: w.state, erasures: erasures, values: o.Values, list: list, canListRuns: true}
			entries = page.entriesOf(ctx, records)
		}
		for e, err := range entries {
			if err != nil {
				return err
			}
			e.Proven = w.proven
			count++
			if !yield(e) || count == o.Limit {
				return nil
			}
		}
		if records, err = w.next(ctx); err != nil {
			return err
		}
	}
	return nil
}

// versionsOf yields the entries of records, which are consecutive versions of a key.
func (kp *keyProver) versionsOf(
	ctx context.Context, via sender, records []tlog.Record, o HistoryOptions, yield func(*Entry) bool,
) error {
	if !needsList(records, o.Values) {
		yieldRecords(records, yield)
		return nil
	}
	list := HistoryOptions{
		Before:   new(records[0].Seq + 1),
		Limit:    uint64(len(records)),
		PageSize: o.PageSize,
		Values:   o.Values,
	}
	if !via.isLocal() {
		list.Consistency = o.Consistency
	}
	erasures := kp.values.newErasureFinder(via)
	for e, err := range via.withMinEntries(*list.Before).listHistory(ctx, string(records[0].Key), list) {
		if list.Stale && (isNotFound(err) || (err == nil && e.Seq != records[0].Seq)) {
			break
		}
		if err != nil {
			return err
		}
		if err := erasures.checkEntry(ctx, e, records, o.Values); err != nil {
			return err
		}
		if !yield(e) {
			return nil
		}
		records = records[1:]
	}
	switch {
	case len(records) == 0:
		return nil
	case list.Stale: // This node may lag behind the one that sent the proof.
		o.Consistency = Consistency{}
		return kp.versionsOf(ctx, via, records, o, yield)
	}
	return invalidProof("record", "list omits entry %d", records[0].Seq)
}

// listIncludedVersions proves the inclusion of each version that the server lists, and yields it.
func (kp *keyProver) listIncludedVersions(
	ctx context.Context, via sender, choice proofChoice, key string, o HistoryOptions, yield func(*Entry) bool,
) error {
	hasListed := false
	for e, err := range via.listHistory(ctx, key, o) {
		if isNotFound(err) && !hasListed {
			return declined(err) // An absence needs one of the other proofs.
		}
		if err != nil {
			return proofRequestError("reading the key's history", err)
		}
		if err := kp.proveListedVersion(ctx, via, choice, key, e, o, !hasListed); err != nil {
			return proofRequestError("reading the key's history", err)
		}
		hasListed = true
		if !yield(e) {
			return nil
		}
	}
	if !hasListed && o.Before == nil {
		return declined(errors.New("the list is empty")) // That is an absence too.
	}
	return nil
}

// proveListedVersion proves the inclusion of a listed version. Only the first one must be recent.
func (kp *keyProver) proveListedVersion(
	ctx context.Context, via sender, choice proofChoice, key string, e *Entry, o HistoryOptions, isFirst bool,
) error {
	var evidence *Evidence
	err := kp.age.retryIfOutdated(func() (err error) {
		evidence, err = kp.inclusion.proveClaim(ctx, via, Claim{Key: key, Seq: &e.Seq}, o.Consistency)
		if err != nil || !isFirst {
			return err
		}
		return kp.age.checkAge(ctx, via, evidence.Checkpoint)
	})
	if err != nil {
		return err
	}
	if err := kp.values.checkEntry(ctx, via, e, &evidence.Record, o.Values); err != nil {
		return err
	}
	e.Proven = choice.proven(0, evidence.Checkpoint)
	return nil
}
