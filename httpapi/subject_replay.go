package httpapi

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/feed"
)

// replaySubject serves POST /v1/admin/subjects/replay.
func (h subjectHandler) replaySubject(c *call) error {
	return h.serveAction(c, true, func(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) (any, error) {
		asked := trailRequest{Asked: "replay", WithoutHold: !r.status.Hold}
		if err := h.appendToTrail(ctx, c, subjectTrailName(r.id), asked); err != nil {
			return nil, err
		}
		isPremature, err := h.wouldExpireNewValue(c, r.id, r.status)
		if err != nil {
			return nil, err
		}
		if isPremature {
			r.status.Erased = 0 // The daily run expires the key when the new value is due.
		}
		status, err := keys.Replay(ctx, r.id, r.status)
		return newErasureJSON(r.id, status, explainUnused(err))
	})
}

// wouldExpireNewValue reports whether a status is a mere expiry, and covers a value that was written
// after the ledger's restore. An old backup continues in a period that the original has expired since.
func (h subjectHandler) wouldExpireNewValue(c *call, id erasure.SubjectID, status erasure.Status) (bool, error) {
	if !status.IsExpiry() || status.WasErased() {
		return false, nil
	}
	restore := h.backend.Status().Checklist
	if restore == nil {
		return false, nil
	}
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return false, err
	}
	from, err := h.backend.SeqAtTime(restore.Time.UnixMicro() - 1)
	if err != nil {
		return false, err
	}
	walk := feed.OfSubjects(h.backend, [][16]byte{id}, nil, from, h.backend.NextSeq(), true)
	defer walk.Close()
	for walk.Next() {
		envelope, ok := erasure.ParseEnvelope(walk.Entry().ContentType)
		if ok && envelope.Key.Subject == id && status.IsErased(envelope.Key) {
			return true, nil
		}
	}
	return false, walk.Err()
}
