package client

import (
	"context"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// A versionWalk proves the versions of a key that a selector admits, newest first and without gaps.
// The selector must not be exact.
type versionWalk struct {
	checkpoints *checkpointAcceptor
	own         *ownWrites
	age         *ageChecker
	binary      *binaryProver
	segments    *segmentProver
	times       *timeProver

	via         sender
	plan        *proofPlan
	key         string
	sel         Selector
	consistency Consistency
	limit       uint64 // versions per request
	values      bool   // a signed answer or a state proof should include them

	state  *provenState // the proof of the records that were returned last, if it is in the binary form
	proven Proven
	rest   uint64 // the versions at or above this seq have been returned
	scans  bool   // segment proofs make no progress, so the walk reads entry bundles
}

func (kp *keyProver) newVersionWalk(via sender, plan *proofPlan, key string, limit uint64) *versionWalk {
	return &versionWalk{
		checkpoints: kp.checkpoints, own: kp.own, age: kp.age,
		binary: kp.binary, segments: kp.segments, times: kp.times,
		via: via, plan: plan, key: key, limit: limit,
	}
}

// start proves the newest versions with the chosen proof, and decides which entries the walk takes
// into account. Like next, it returns no records only if there are none left.
func (w *versionWalk) start(ctx context.Context, choice proofChoice) ([]tlog.Record, error) {
	switch choice.proof {
	case segmentProof:
		return w.startFromSegments(ctx, choice)
	case entryBundles:
		return w.startFromBundles(ctx, choice, w.plan.refusal)
	}
	records, err := w.fetchBinary(ctx, choice, w.sel.before(), w.consistency)
	if err != nil {
		return nil, err
	}
	w.proven = w.state.proven
	return records, nil
}

// next proves the versions that follow those returned so far.
func (w *versionWalk) next(ctx context.Context) (records []tlog.Record, _ error) {
	if w.rest == 0 {
		return nil, nil
	}
	err := w.plan.run(ctx, func(choice proofChoice) (err error) {
		w.state = nil
		if !choice.isBinary() {
			records, err = w.nextFromSegments(ctx)
			return err
		}
		records, err = w.fetchBinary(ctx, choice, w.rest, Consistency{})
		if err == nil && choice.isSigned {
			w.proven.Signed = true // The access key may have been limited since the first page.
		}
		return err
	})
	return records, err
}

// fetchBinary returns the versions below the seq before, or the newest ones if that is 0, from a signed
// answer or a state proof.
func (w *versionWalk) fetchBinary(
	ctx context.Context, choice proofChoice, before uint64, consistency Consistency,
) ([]tlog.Record, error) {
	history := stateproof.History{Key: []byte(w.key), Limit: min(w.limit, stateproof.MaxLimit)}
	r := &stateproof.Request{Values: w.values, AsOf: before, Histories: []stateproof.History{history}}
	s, err := w.binary.prove(ctx, w.via, choice, r, consistency)
	if err != nil {
		return nil, err
	}
	versions, isAll, err := s.versionsOf(w.key)
	if err != nil {
		return nil, err
	}
	w.state, w.rest = s, 0
	if !isAll {
		w.rest = versions[len(versions)-1].Seq
	}
	return versions, nil
}

// startFromSegments starts the walk with a segment proof, which it extends to the pin.
func (w *versionWalk) startFromSegments(ctx context.Context, choice proofChoice) ([]tlog.Record, error) {
	keys := span{start: w.key, end: w.key + "\x00", before: w.sel.before()}
	var page *verify.VersionPage
	fetch := func(atLeast uint64) (_ string, _ uint64, err error) {
		if page, err = w.fetchPage(ctx, w.sel, w.consistency, atLeast); err != nil {
			return "", 0, err
		}
		return page.Note, page.AsOf, nil
	}
	var x extent
	err := w.segments.coveringOwnWrites(ctx, w.via, 0, func(atLeast uint64) (err error) {
		x, err = w.segments.extendToPin(ctx, w.via, fetch, keys, limitTo(atLeast, keys.before), false)
		return err
	})
	if isUnsealable(err) {
		return nil, declined(err)
	}
	if err != nil {
		return nil, err
	}
	w.proven = choice.proven(x.asOf, x.checkpoint)
	w.rest = min(page.From, x.asOf)
	if pin := w.checkpoints.history.pinned(); pin.Size > x.checkpoint.Size {
		w.proven.Checkpoint = pin
	}
	if records := append(w.selectFrom(x.unsealed), page.Records...); len(records) > 0 {
		return records, nil
	}
	return w.nextFromSegments(ctx)
}

// startFromBundles starts the walk at the published checkpoint, whose last entries it reads from
// bundles. It returns refusal if the server has a version that this checkpoint does not cover.
func (w *versionWalk) startFromBundles(ctx context.Context, choice proofChoice, refusal error) ([]tlog.Record, error) {
	before := w.sel.before()
	known := w.own.knownSize()
	if _, err := w.checkpoints.fetchPublished(ctx, w.via); err != nil {
		return nil, refusal
	}
	pin := w.checkpoints.history.pinned()
	w.rest = limitTo(pin.Size, before)
	if reachesPastPin := before == 0 || before > pin.Size; reachesPastPin {
		if pin.Size < known || w.hasVersionFrom(ctx, pin.Size) {
			return nil, refusal
		}
		if err := w.age.checkAge(ctx, w.via, pin); err != nil {
			return nil, err
		}
	}
	w.proven = choice.proven(w.rest, pin)
	// A stale read seals nothing. Without such a proof, the walk reads all entries.
	page, err := w.fetchAcceptedPage(ctx, w.sel, Consistency{Stale: true}, 0)
	if isUnsealable(err) || (err == nil && page.AsOf > pin.Size) {
		w.scans = true
		return w.nextFromSegments(ctx)
	}
	if err != nil {
		return nil, err
	}
	if records, err := w.scanDownTo(ctx, page.AsOf); err != nil || len(records) > 0 {
		w.scans = w.rest > page.AsOf
		return records, err
	}
	w.rest = page.From
	if len(page.Records) > 0 {
		return page.Records, nil
	}
	return w.nextFromSegments(ctx)
}

// hasVersionFrom reports whether the server may have a selected version at or after seq. It proves
// nothing, and only keeps the client from missing writes on an honest server.
func (w *versionWalk) hasVersionFrom(ctx context.Context, seq uint64) bool {
	for e, err := range w.via.listHistory(ctx, w.key, HistoryOptions{PageSize: 16, Consistency: w.consistency}) {
		if err != nil || e.Seq < seq {
			return err != nil && !isNotFound(err)
		}
		if w.sel.canSelect(&tlog.Record{Seq: e.Seq, Time: e.Time.UnixMicro()}) {
			return true
		}
	}
	return false
}

// nextFromSegments is like next. It uses segment proofs, and the bundles where those make no progress.
func (w *versionWalk) nextFromSegments(ctx context.Context) ([]tlog.Record, error) {
	for w.rest > 0 && !w.scans {
		page, err := w.fetchAcceptedPage(ctx, AsOfSeq(w.rest-1), Consistency{}, w.rest)
		if err != nil && !isUnsealable(err) {
			return nil, err
		}
		w.scans = err != nil || (page.From > 0 && len(page.Records) == 0)
		if w.scans {
			break
		}
		w.rest = page.From
		if records := slices.DeleteFunc(page.Records, func(r tlog.Record) bool { return !w.sel.canSelect(&r) }); len(records) > 0 {
			return records, nil
		}
	}
	records, err := w.scanDownTo(ctx, 0)
	w.scans = false // Proofs may cover the remaining entries.
	return records, err
}

// scanDownTo reads the entries before w.rest from bundles, until it finds versions or reaches seq
// floor.
func (w *versionWalk) scanDownTo(ctx context.Context, floor uint64) (records []tlog.Record, err error) {
	under := w.proven.Checkpoint
	if w.sel.isByTime() && w.rest > floor+maxRun {
		boundary, err := w.times.searchBundles(ctx, w.via, w.sel.time, under)
		if err != nil {
			return nil, err
		}
		w.rest = min(w.rest, max(boundary, floor))
	}
	for w.rest > floor && len(records) == 0 {
		from := max(floor, (w.rest-1)/maxRun*maxRun)
		run, err := w.segments.records.provenRecords(ctx, w.via, under, from, w.rest)
		if err != nil {
			return nil, err
		}
		records, w.rest = w.selectFrom(run), from
	}
	return records, nil
}

// selectFrom returns the selected versions among records, which are in seq order, newest first.
func (w *versionWalk) selectFrom(records []tlog.Record) (out []tlog.Record) {
	for _, r := range slices.Backward(records) {
		if verify.IsVersionIn(&r, w.key, w.key+"\x00") && w.sel.canSelect(&r) {
			out = append(out, r)
		}
	}
	return out
}

// fetchAcceptedPage is like fetchPage, and also accepts the checkpoint.
func (w *versionWalk) fetchAcceptedPage(
	ctx context.Context, sel Selector, consistency Consistency, atLeast uint64,
) (*verify.VersionPage, error) {
	page, err := w.fetchPage(ctx, sel, consistency, atLeast)
	if err != nil {
		return nil, err
	}
	_, err = w.checkpoints.acceptCosigned(ctx, w.via, page.Note)
	return page, err
}

// fetchPage fetches and verifies a proof that covers atLeast entries or more.
func (w *versionWalk) fetchPage(
	ctx context.Context, sel Selector, consistency Consistency, atLeast uint64,
) (*verify.VersionPage, error) {
	var q query
	consistency.addTo(&q)
	q.addAsOf(w.via, atLeast)
	sel.addTo(&q)
	q.addUint("limit", w.limit)
	a, err := w.via.do(ctx, &call{
		method: http.MethodGet,
		target: keyPath("/v1/proof/history/", w.key) + q.String(),
		limit:  maxProofPageBytes,
	})
	switch {
	case IsCode(err, CodeBadRequest) && consistency.Stale && atLeast > 0: // The node lags.
		return w.fetchPage(ctx, sel, Consistency{}, atLeast)
	case err != nil:
		return nil, err
	}
	page, err := converted(verify.CheckVersions(a.body, w.key, sel.canSelect))
	if err == nil && page.AsOf < atLeast {
		return nil, shortProofError(page.AsOf, atLeast)
	}
	return page, err
}
