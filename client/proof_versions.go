package client

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// A versionWalk proves the versions of a key that a selector admits, newest first and without gaps.
// The selector must not be exact.
type versionWalk struct {
	c           *Client
	key         string
	sel         Selector
	consistency Consistency
	limit       uint64 // versions per request
	values      bool   // a state proof should include them

	state  *provenState // the proof of the records that were returned last, if that is a state proof
	proven Proven
	rest   uint64 // the versions at or above this seq have been returned
	scans  bool   // proofs make no progress, so the walk reads entry bundles
}

// start proves the newest versions, and decides which entries the walk takes into account. Like
// next, it returns no records only if there are none left.
func (w *versionWalk) start(ctx context.Context) (records []tlog.Record, err error) {
	if !w.sel.isByTime() {
		if records, err = w.c.states.proveVersions(ctx, w, w.sel.before(), w.consistency); !errors.Is(err, errNoStateProof) {
			if err == nil {
				w.proven = w.state.proven
			}
			return records, err
		}
	}
	c, keys := w.c, span{start: w.key, end: w.key + "\x00", before: w.sel.before()}
	var page *verify.VersionPage
	var x extent
	err = c.coveringOwnWrites(ctx, 0, func(atLeast uint64) (err error) {
		x, err = c.extendToPin(ctx, func(atLeast uint64) (_ string, _ uint64, err error) {
			if page, err = w.fetchPage(ctx, w.sel, w.consistency, atLeast); err != nil {
				return "", 0, err
			}
			return page.Note, page.AsOf, nil
		}, keys, min(atLeast, cmp.Or(keys.before, atLeast)), false)
		return err
	})
	if isUnsealable(err) {
		return w.startWithoutSealing(ctx, err)
	}
	if err != nil {
		return nil, err
	}
	w.proven, w.rest = Proven{Guarantee: Current, AsOf: x.asOf, Checkpoint: x.checkpoint}, min(page.From, x.asOf)
	if pin := c.Pin(); pin.Size > x.checkpoint.Size {
		w.proven.Checkpoint = pin
	}
	if records = append(w.selectFrom(x.unsealed), page.Records...); len(records) > 0 {
		return records, nil
	}
	return w.next(ctx)
}

// isUnsealable reports whether err can mean that the server cannot record further segments under a
// signed checkpoint. An archive never can, and neither can a cluster in which no member can sign.
func isUnsealable(err error) bool {
	unsigned, ok := errors.AsType[*UnsignedError](err)
	return (ok && len(unsigned.By) == 0) || (IsCode(err, CodeNotReady, CodeNoSigner) && !isVerdict(err))
}

// startWithoutSealing starts the walk at the published checkpoint, whose last entries it reads from
// bundles. It returns cause if the server has a version that this checkpoint does not cover.
func (w *versionWalk) startWithoutSealing(ctx context.Context, cause error) ([]tlog.Record, error) {
	c, before := w.c, w.sel.before()
	known := c.own.knownSize()
	if _, err := c.Checkpoint(ctx); err != nil {
		return nil, cause
	}
	pin := c.Pin()
	w.rest = min(pin.Size, cmp.Or(before, pin.Size))
	if before == 0 || before > pin.Size {
		if pin.Size < known || w.hasVersionFrom(ctx, pin.Size) {
			return nil, cause
		}
		if err := c.checkAge(ctx, pin); err != nil {
			return nil, err
		}
	}
	w.proven = Proven{Guarantee: Current, AsOf: w.rest, Checkpoint: pin}
	// A stale read seals nothing. Without such a proof, the walk reads all entries.
	page, err := w.fetchPage(ctx, w.sel, Consistency{Stale: true}, 0)
	if err == nil {
		_, err = c.acceptCosigned(ctx, page.Note)
	}
	if isUnsealable(err) || (err == nil && page.AsOf > pin.Size) {
		w.scans = true
		return w.next(ctx)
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
	return w.next(ctx)
}

// hasVersionFrom reports whether the server may have a selected version at or after seq. It proves
// nothing, and only keeps the client from missing writes on an honest server.
func (w *versionWalk) hasVersionFrom(ctx context.Context, seq uint64) bool {
	for e, err := range w.c.listHistory(ctx, w.key, HistoryOptions{PageSize: 16, Consistency: w.consistency}) {
		if err != nil || e.Seq < seq {
			return err != nil && !isNotFound(err)
		}
		if w.sel.canSelect(&tlog.Record{Seq: e.Seq, Time: e.Time.UnixMicro()}) {
			return true
		}
	}
	return false
}

// next proves the versions that follow those returned so far.
func (w *versionWalk) next(ctx context.Context) ([]tlog.Record, error) {
	if (w.state != nil || w.proven.Signed) && w.rest > 0 {
		if records, err := w.c.states.proveVersions(ctx, w, w.rest, Consistency{}); !errors.Is(err, errNoStateProof) {
			return records, err
		}
	}
	for w.rest > 0 && !w.scans {
		page, err := w.fetchPage(ctx, AsOfSeq(w.rest-1), Consistency{}, w.rest)
		if err == nil {
			_, err = w.c.acceptCosigned(ctx, page.Note)
		}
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
		boundary, err := w.c.proveTimeBoundary(ctx, w.sel.time, under)
		if err != nil {
			return nil, err
		}
		w.rest = min(w.rest, max(boundary, floor))
	}
	for w.rest > floor && len(records) == 0 {
		from := max(floor, (w.rest-1)/maxRun*maxRun)
		run, err := w.c.records.provenRecords(ctx, under, from, w.rest)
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

// fetchPage fetches and verifies a proof that covers atLeast entries or more.
func (w *versionWalk) fetchPage(ctx context.Context, sel Selector, consistency Consistency, atLeast uint64) (*verify.VersionPage, error) {
	var q query
	consistency.addTo(&q)
	q.addAsOf(ctx, atLeast)
	sel.addTo(&q)
	q.addUint("limit", w.limit)
	a, err := w.c.do(ctx, &call{method: http.MethodGet, target: keyPath("/v1/proof/history/", w.key) + q.String(), limit: maxProofPageBytes})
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
