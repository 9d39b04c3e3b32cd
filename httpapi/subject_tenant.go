package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/capability"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
)

// A tenant can change only its own subjects. It can also see the status of any other subject that has a
// value under its prefixes, because it could not verify the erasure of that value otherwise.

// maxSeenSubjects limits the ids that one scan remembers in order to skip them.
const maxSeenSubjects = 4096

// tenant returns the tenant of the caller's access key, or "".
func (az *authorization) tenant() string {
	if az.principal == nil {
		return ""
	}
	return az.principal.Tenant
}

// identify completes r. The id of another tenant's subject has the same error as an unknown one.
func (h subjectHandler) identify(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) (err error) {
	if own := c.auth.tenant(); own != "" {
		if r.tenant != "" && r.tenant != own {
			return forbidden("your access key can manage only the subjects of the tenant " + own)
		}
		r.tenant = own
	}
	switch {
	case r.name != "":
		r.id, r.salt, err = keys.Identify(ctx, subject.Qualify(r.tenant, r.name))
		if errors.Is(err, subject.ErrUnknown) && r.id != (erasure.SubjectID{}) {
			r.unknown, err = err, nil
		}
	case r.tenant != "":
		if err = keys.CheckTenant(ctx, r.id, r.tenant); errors.Is(err, subject.ErrUnknown) && h.isRecordedFor(c, r.id, r.tenant) {
			return nil // its keys are destroyed
		}
	}
	return err
}

// isRecordedFor reports whether the audit trail shows that a subject is the tenant's.
func (h subjectHandler) isRecordedFor(c *call, id erasure.SubjectID, tenant string) bool {
	if !c.auth.keys.Protected() {
		return false
	}
	var asked trailRequest
	e, err := h.backend.Get([]byte(c.auth.keys.Prefix()+subjectTrailName(id)), ledger.Selector{})
	return err == nil && json.Unmarshal(e.Value, &asked) == nil && asked.Tenant == tenant
}

// checkNoAdminHold returns an error if the audit trail shows that an admin has placed or replayed a hold
// on the subject, and has not released it.
func (h subjectHandler) checkNoAdminHold(c *call, id erasure.SubjectID) error {
	key := []byte(c.auth.keys.Prefix() + subjectTrailName(id))
	defer c.turn.end()
	for sel := (ledger.Selector{}); ; {
		e, err := h.backend.Get(key, sel)
		if errors.As(err, new(*ledger.NotFoundError)) {
			return nil
		} else if err := cmp.Or(err, c.turn.yield()); err != nil {
			return err
		}
		var r trailRequest
		switch err := json.Unmarshal(e.Value, &r); {
		case err != nil, !r.ByTenant && r.Asked == "release":
			return err
		case !r.ByTenant && r.Asked != "erase":
			return forbidden("an admin has placed or replayed the hold on this subject, so only an admin can release it")
		}
		sel = ledger.Selector{Kind: ledger.AsOfSeq, Seq: e.Seq - 1}
	}
}

// canSeeSubject reports whether the caller may learn the status of a subject.
func (h subjectHandler) canSeeSubject(c *call, id erasure.SubjectID) (isVisible bool, err error) {
	if tenant := c.auth.tenant(); tenant == "" || h.isRecordedFor(c, id, tenant) {
		return true, nil
	}
	if err := c.admitScan(); err != nil {
		return false, err
	}
	defer c.turn.end()
	isPartial, err := h.visitValues(c.req.Context(), c, id, func(*ledger.Entry) (bool, error) {
		isVisible = true
		return true, nil
	})
	if isVisible || !isPartial || err != nil {
		return isVisible, err
	}
	// The tenant must be able to verify the erasure of a value in a segment without a subject index.
	err = h.scanSubjects(c, func(found erasure.SubjectID) (bool, error) {
		isVisible = found == id
		return isVisible, nil
	})
	return isVisible, err
}

// visitValues calls visit with each put of a subject under the caller's prefixes, without its value. It
// reads no other entries, and reports whether it has skipped segments that have no subject index.
func (h subjectHandler) visitValues(ctx context.Context, c *call, id erasure.SubjectID, visit func(*ledger.Entry) (isDone bool, _ error)) (isPartial bool, _ error) {
	owner, ok := h.backend.(capability.LedgerOwner)
	if !ok {
		return true, nil
	}
	seqs, isPartial, err := owner.Ledger().FindSubjectSeqs(ctx, id, ledger.SubjectSeqsOptions{})
	for isDone := false; len(seqs) > 0 && !isDone && err == nil; seqs = seqs[1:] {
		it, openErr := h.backend.Entries(ledger.EntriesOptions{From: seqs[0], End: seqs[0] + 1, KeysOnly: true})
		if openErr != nil {
			return false, openErr
		}
		if it.Next() && c.auth.checkKey(it.Entry().Key) == nil {
			isDone, err = visit(it.Entry())
		}
		err = cmp.Or(err, it.Err(), ctx.Err())
		it.Close()
		err = cmp.Or(err, c.turn.yield())
	}
	return isPartial, cmp.Or(err, c.turn.yield())
}

// scanSubjects calls visit at least once for each subject with a value under the caller's prefixes.
func (h subjectHandler) scanSubjects(c *call, visit func(erasure.SubjectID) (isDone bool, _ error)) error {
	walk := feed.Selected(h.backend, new(listFilter).selectKeys(c), 0, h.backend.NextSeq(), true)
	defer walk.Close()
	seen := make(map[erasure.SubjectID]bool)
	for walk.Next() {
		e := walk.Entry()
		if envelope, ok := erasure.ParseEnvelope(e.ContentType); ok && !seen[envelope.Key.Subject] && c.auth.checkKey(e.Key) == nil {
			if c.thresholds().IsReached("httpapi.maxSeenSubjects", len(seen), maxSeenSubjects) {
				clear(seen)
			}
			seen[envelope.Key.Subject] = true
			if isDone, err := visit(envelope.Key.Subject); isDone || err != nil {
				return err
			}
		}
		if err := c.turn.yield(); err != nil {
			return err
		}
	}
	return walk.Err()
}

// fillForTenant is like statusPage.fill for the subjects of scanSubjects, from the status key start on.
func (h subjectHandler) fillForTenant(c *call, p *statusPage, start []byte, limit int) error {
	err := h.scanSubjects(c, func(id erasure.SubjectID) (bool, error) {
		key := erasure.StatusKey(id)
		at, isListed := slices.BinarySearchFunc(p.Subjects, id[:], func(s listedStatus, id []byte) int { return bytes.Compare(s.SubjectID[:], id) })
		if isListed || at > limit || bytes.Compare(key, start) < 0 {
			return false, nil
		}
		e, err := h.backend.Get(key, ledger.Selector{})
		if errors.As(err, new(*ledger.NotFoundError)) {
			return false, nil
		} else if err != nil {
			return false, err
		}
		status, err := erasure.ParseStatus(e.Value)
		p.Subjects = slices.Insert(p.Subjects[:min(len(p.Subjects), limit)], at,
			listedStatus{statusJSON{id, status}, e.Seq, string(jsonenc.AppendTime(nil, e.Time))})
		return false, err
	})
	if len(p.Subjects) > limit {
		p.Subjects, p.Next = p.Subjects[:limit], p.Subjects[limit-1].SubjectID.String()
	}
	return err
}
