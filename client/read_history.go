package client

import (
	"cmp"
	"context"
	"iter"

	"github.com/scribe-ledger/scribe/tlog"
)

// provenHistory implements History for a client with verifier keys. The versions come from proofs,
// and the server's list supplies only their values.
func (kp *keyProver) provenHistory(ctx context.Context, key string, o HistoryOptions, yield func(*Entry) bool) error {
	ctx, err := kp.c.startBoundedRead(ctx, o.Consistency)
	if err != nil {
		return err
	}
	if kp.wantsInclusion(ctx, o.InclusionOnly) {
		if listed, err := kp.includedVersions(ctx, key, o, yield); listed || err != nil {
			return err
		}
	}
	return kp.completeHistory(ctx, key, o, yield)
}

// completeHistory is like provenHistory, but always proves that no version is omitted.
func (kp *keyProver) completeHistory(ctx context.Context, key string, o HistoryOptions, yield func(*Entry) bool) error {
	w := &versionWalk{c: kp.c, key: key, consistency: o.Consistency, values: o.Values, limit: cmp.Or(o.PageSize, defaultPageSize)}
	if o.Limit > 0 {
		w.limit = min(w.limit, o.Limit)
	}
	if o.Before != nil {
		w.sel = AsOfSeq(max(*o.Before, 1) - 1)
	}
	own := kp.c.own.versionOf(key)
	var records []tlog.Record
	err := kp.retryIfOutdated(func() (err error) {
		records, err = w.start(ctx)
		return err
	})
	switch {
	case err != nil:
		return proofRequestError("proving the key's versions", err)
	case o.Before != nil && (len(records) == 0 || *o.Before == 0):
		return kp.checkWritten(ctx, key, o.Consistency)
	case len(records) == 0:
		return cmp.Or(own.checkNotLost(w.sel, nil), kp.c.absenceError(w.sel, nil, w.proven))
	}
	if err := own.checkNotLost(w.sel, &records[0]); err != nil {
		return err
	}
	return proofRequestError("reading the key's history", kp.yieldVersions(ctx, w, records, o, yield))
}

// checkWritten returns a proven "not found" error if the key has no version at all.
func (kp *keyProver) checkWritten(ctx context.Context, key string, consistency Consistency) error {
	s, err := kp.proveSelected(ctx, key, Selector{}, consistency, false)
	if err == nil && s.record == nil {
		return kp.c.absenceError(Selector{}, nil, s.proven)
	}
	return err
}

// yieldVersions yields records, and then the remaining versions of the walk.
func (kp *keyProver) yieldVersions(ctx context.Context, w *versionWalk, records []tlog.Record, o HistoryOptions, yield func(*Entry) bool) (err error) {
	list := func(records []tlog.Record) iter.Seq2[*Entry, error] {
		return listOf(func(yield func(*Entry) bool) error { return kp.versionsOf(ctx, records, o, yield) })
	}
	for count := uint64(0); len(records) > 0; {
		if o.Limit > 0 {
			records = records[:min(uint64(len(records)), o.Limit-count)]
		}
		entries := list(records)
		if w.state != nil {
			entries = w.state.entriesOf(records, o.Values, true, list)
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
func (kp *keyProver) versionsOf(ctx context.Context, records []tlog.Record, o HistoryOptions, yield func(*Entry) bool) error {
	if !needsList(records, o.Values) {
		yieldRecords(records, yield)
		return nil
	}
	list := HistoryOptions{Before: new(records[0].Seq + 1), Limit: uint64(len(records)), PageSize: o.PageSize, Values: o.Values}
	if localOf(ctx) == nil {
		list.Consistency = o.Consistency
	}
	for e, err := range kp.c.listHistory(withMinEntries(ctx, *list.Before), string(records[0].Key), list) {
		if list.Stale && (isNotFound(err) || (err == nil && e.Seq != records[0].Seq)) {
			break
		}
		if err == nil {
			err = kp.c.checkEntry(ctx, e, &records[0], o.Values)
		}
		if err != nil || !yield(e) {
			return err
		}
		records = records[1:]
	}
	switch {
	case len(records) == 0:
		return nil
	case list.Stale: // This node may lag behind the one that sent the proof.
		o.Consistency = Consistency{}
		return kp.versionsOf(ctx, records, o, yield)
	}
	return invalidProof("record", "list omits entry %d", records[0].Seq)
}

// includedVersions proves the inclusion of each version that the server lists, and yields it. It
// reports whether the server has answered with versions, or with the end of the list. "Not found"
// is not an error.
func (kp *keyProver) includedVersions(ctx context.Context, key string, o HistoryOptions, yield func(*Entry) bool) (listed bool, _ error) {
	for e, err := range kp.c.listHistory(ctx, key, o) {
		if isNotFound(err) && !listed {
			return false, nil
		}
		var evidence *Evidence
		if err == nil {
			err = kp.retryIfOutdated(func() (err error) {
				if evidence, err = kp.c.proveClaim(ctx, Claim{Key: key, Seq: &e.Seq}, o.Consistency); err != nil || listed {
					return err
				}
				return kp.c.checkAge(ctx, evidence.Checkpoint)
			})
		}
		if err == nil {
			err = kp.c.checkEntry(ctx, e, &evidence.Record, o.Values)
		}
		if err != nil {
			return listed, proofRequestError("reading the key's history", err)
		}
		e.Proven = Proven{Guarantee: Included, Checkpoint: evidence.Checkpoint}
		listed = true
		if !yield(e) {
			break
		}
	}
	return listed || o.Before != nil, nil
}
