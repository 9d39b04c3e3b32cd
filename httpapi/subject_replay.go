package httpapi

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/sign"
)

// replaySubject serves POST /v1/admin/subjects/replay.
func (h subjectHandler) replaySubject(c *call) error {
	return h.serveAction(c, true, func(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) (any, error) {
		asked := trailRequest{Asked: "replay", WithoutHold: !r.status.Hold}
		if err := h.appendToTrail(ctx, c, subjectTrailName(r.id), asked); err != nil {
			return nil, err
		}
		isPremature, err := h.wouldExpireNewValue(ctx, c, r.id, r.status)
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

// wouldExpireNewValue reports whether a status adds only an expiry, and covers a value that was written
// after the ledger's restore. An old backup continues in a period that the original has expired since.
func (h subjectHandler) wouldExpireNewValue(ctx context.Context, c *call, id erasure.SubjectID, status erasure.Status) (bool, error) {
	if !status.IsExpiry() {
		return false, nil
	}
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return false, err
	}
	current, err := h.backend.SubjectStatus(id)
	if err != nil {
		return false, err
	}
	// A status does not count its erasures. If the ledger has one, it is taken for the only one,
	// because an admin can erase again, and cannot bring a value back.
	addsErasure := status.WasErased() && !current.WasErased()
	if addsErasure {
		return false, nil
	}
	from, err := h.findFirstSeqAfterRestore(c)
	if err != nil {
		return false, err
	}
	wouldExpire := func(key erasure.KeyID) bool { return status.IsErased(key) && !current.IsErased(key) }
	key, err := h.findValueFrom(ctx, id, nil, from, wouldExpire)
	return key != "", err
}

// findFirstSeqAfterRestore returns the seq from which entries can have been written after the latest
// restore or recovery. Without such an event, that is the ledger's end.
func (h subjectHandler) findFirstSeqAfterRestore(c *call) (uint64, error) {
	if restore := h.backend.Status().Checklist; restore != nil {
		return h.backend.SeqAtTime(restore.Time.UnixMicro() - 1)
	}
	// An embedded ledger keeps no checklist, but its new signing key names the backup's last checkpoint.
	if signing := c.backend.Signing(); signing != nil && signing.Restored != "" {
		change, _, err := sign.ParseChange(signing.Restored)
		if err != nil {
			return 0, err
		}
		if change.Former.Origin != "" {
			return change.Former.Size, nil
		}
	}
	return h.backend.NextSeq(), nil
}
