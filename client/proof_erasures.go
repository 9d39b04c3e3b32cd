package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"maps"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

const erasuresPath = "/v1/proof/erasure"

type subjectStatuses = map[erasure.SubjectID]verify.ProvenStatus

// An erasureFinder proves the erasures that one read meets, with one request for many subjects. A
// server can omit any status, so a value that the finder does not prove erased must still be
// fetched. It is not safe for concurrent use.
type erasureFinder struct {
	values *valueChecker
	via    sender

	// since is the size of the pin at the first lookup. The finder ignores statuses from smaller
	// trees, because an erasure may have replaced an expiry before the read began.
	since      uint64
	last       erasureLookup
	isDeclined bool // the server lacks the route, or cannot prove anything under the pin
}

// An erasureLookup is the result of one request for statuses.
type erasureLookup struct {
	size, era uint64          // of the pin
	statuses  subjectStatuses // of all requested subjects; zero for those that the server omitted
	missed    *erasure.KeyID  // the last key that these statuses did not erase, if any
}

func (vc *valueChecker) newErasureFinder(via sender) *erasureFinder {
	return &erasureFinder{values: vc, via: via}
}

// findStatus returns a proven status of key's subject, or the zero status. If that takes a request,
// the request also covers the upcoming keys.
func (f *erasureFinder) findStatus(
	ctx context.Context, key erasure.KeyID, upcoming iter.Seq[erasure.KeyID],
) (verify.ProvenStatus, error) {
	pin, era := f.values.checkpoints.history.currentPin()
	f.since = min(cmp.Or(f.since, pin.Size), pin.Size) // An accepted loss shrinks the pin.
	status := f.values.erasures.lookUp(key.Subject, f.since, era)
	if status.IsErased(key) || f.isDeclined {
		return status, nil
	}
	_, wasAsked := f.last.statuses[key.Subject]
	if !wasAsked || f.isLookupOutdated(era) {
		if err := f.fetchStatuses(ctx, f.selectSubjects(key, upcoming, era), pin, era); err != nil {
			return verify.ProvenStatus{}, err
		}
	}
	status = f.last.statuses[key.Subject]
	if !status.IsErased(key) {
		f.last.missed = &key
	}
	return status, nil
}

// isLookupOutdated reports whether the last request is worth repeating. That is so if a receipt has
// since proven an erasure that the request's pin preceded, because an expiry reaches many subjects.
func (f *erasureFinder) isLookupOutdated(era uint64) bool {
	if f.last.era != era {
		return true
	}
	missed := f.last.missed
	return missed != nil && f.values.erasures.lookUp(missed.Subject, f.last.size+1, era).IsErased(*missed)
}

// selectSubjects returns zero statuses for the subjects of the next request.
func (f *erasureFinder) selectSubjects(first erasure.KeyID, upcoming iter.Seq[erasure.KeyID], era uint64) subjectStatuses {
	selected := subjectStatuses{first.Subject: {}}
	for key := range upcoming {
		if len(selected) == erasure.MaxProvenSubjects {
			break
		}
		if !f.values.erasures.lookUp(key.Subject, f.since, era).IsErased(key) {
			selected[key.Subject] = verify.ProvenStatus{}
		}
	}
	return selected
}

// fetchStatuses replaces f.last with what the server proves about the selected subjects under pin.
func (f *erasureFinder) fetchStatuses(ctx context.Context, selected subjectStatuses, pin tlog.Checkpoint, era uint64) error {
	f.last = erasureLookup{}
	body, err := json.Marshal(map[string]any{"subject_ids": slices.Collect(maps.Keys(selected)), "size": pin.Size})
	if err != nil {
		return err
	}
	r := &call{method: http.MethodPost, target: erasuresPath, header: jsonRequest, body: body, limit: maxProofPageBytes}
	a, err := f.via.do(ctx, r)
	rejection, isRejected := errors.AsType[*Error](err)
	if isRejected && rejection.Status/100 == 4 && !isVerdict(err) {
		f.isDeclined = true
		return nil
	}
	if err != nil {
		return proofRequestError("proving the erasures", err)
	}
	proven, err := verify.CheckStatuses(a.body, &pin)
	if err != nil {
		return convertError(err)
	}
	f.values.erasures.add(proven, pin.Size, era, f.values.thresholds)
	maps.Copy(selected, proven)
	f.last = erasureLookup{size: pin.Size, era: era, statuses: selected}
	return nil
}

// findErased returns content that is marked as erased if a proven status erases the value of r.
func (f *erasureFinder) findErased(ctx context.Context, r *tlog.Record, upcoming iter.Seq[erasure.KeyID]) (content, error) {
	envelope, isEncrypted := erasure.ParseEnvelope(r.ContentType)
	if !isEncrypted {
		return content{}, nil
	}
	status, err := f.findStatus(ctx, envelope.Key, upcoming)
	if err != nil || !status.IsErased(envelope.Key) {
		return content{}, err
	}
	return content{Erased: true, Expired: status.IsExpiry()}, nil
}

// completes reports whether c, a result of findErased, leaves nothing to fetch. A read without values
// only asks whether the value is erased, which a server could deny in a list as well.
func (f *erasureFinder) completes(c content, wantsValue bool) bool {
	return c.Erased || (!wantsValue && !f.isDeclined)
}

// keysOf yields the encryption keys of the records that the read wants. It skips those whose values
// are in s, which may be nil.
func (f *erasureFinder) keysOf(records []tlog.Record, s *provenState) iter.Seq[erasure.KeyID] {
	return func(yield func(erasure.KeyID) bool) {
		for i := range records {
			r := &records[i]
			envelope, isEncrypted := erasure.ParseEnvelope(r.ContentType)
			hasValue := s != nil && s.ClaimedValue(r.Seq) != nil
			if !isEncrypted || hasValue || f.via.filter.rejects(r) {
				continue
			}
			if !yield(envelope.Key) {
				return
			}
		}
	}
}

// checkEntry is like valueChecker.checkEntry for the first of a page's remaining records. If e is
// called erased, it proves the erasures of the other records along with that one.
func (f *erasureFinder) checkEntry(ctx context.Context, e *Entry, remaining []tlog.Record, wantValue bool) error {
	r := &remaining[0]
	if e.Erased && f.via.filter.rejects(r) {
		// The caller never sees this entry, so the claim is dropped instead of proven.
		bare := entryOf(r)
		err := e.matchFields(bare, false)
		*e = *bare
		return err
	}
	if e.Erased && len(remaining) > 1 && !f.values.isErasureRemembered(r, e.Expired) {
		if _, err := f.findErased(ctx, r, f.keysOf(remaining, nil)); err != nil {
			return err
		}
	}
	return f.values.checkEntry(ctx, f.via, e, r, wantValue)
}
