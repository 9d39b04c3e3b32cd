package httpapi

import (
	"context"
	"net/http"
	"strings"

	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/internal/server/request"
)

// An erasureJSON is the response to an erasure or a replay.
type erasureJSON struct {
	privacy.Erasure
	Receipt        *erasureReceipt `json:"receipt,omitempty"`
	PendingReceipt *erasureReceipt `json:"pending_receipt,omitempty"` // see rejectsPendingReceipt
}

// eraseSubject serves POST /v1/admin/subjects/erase. The erasure succeeds even if no member can
// sign its receipt.
func (h subjectHandler) eraseSubject(c *call) error {
	return h.serveAction(c, false, func(ctx context.Context, s *privacy.Service, r *privacy.Target) (any, error) {
		result, err := s.Erase(ctx, r)
		if err != nil {
			return nil, err
		}
		out := erasureJSON{Erasure: result}
		c.auth.subject = out.SubjectID.String()
		receipt, err := h.buildReceipt(c, out.SubjectID)
		if err != nil {
			receipt = nil
			c.logger().Warn("failed to build the receipt of an erasure", "subject_id", out.SubjectID.String(), "err", err)
		} else if r.Name != "" {
			receipt.Subject, receipt.Salt = r.Name, out.Salt[:]
		}
		if out.PendingReason != "" && rejectsPendingReceipt(c.req.Header.Get("User-Agent")) {
			out.PendingReceipt = receipt
		} else {
			out.Receipt = receipt
		}
		return out, nil
	})
}

// maxPlaintextCursorBody is large enough for a cursor that names a subject in each of 30,000 tenants.
const maxPlaintextCursorBody = 1 << 20

// continuePlaintextSearch serves POST /v1/admin/subjects/plaintext. The cursor is in the body because it
// names all subjects of the erasure.
func (h subjectHandler) continuePlaintextSearch(c *call) error {
	body, err := readJSONBody(c, maxPlaintextCursorBody)
	if err != nil {
		return err
	}
	var cursor string
	err = request.DecodeObject(body, func(s *request.Scanner, name string) (known bool, err error) {
		if name != "cursor" {
			return false, nil
		}
		cursor, err = s.Text()
		return true, err
	})
	if err != nil {
		return err
	}

	part, err := newPrivacyService(c).ContinuePlaintextSearch(cursor)
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, part)
}

// rejectsPendingReceipt reports whether a client may take a "receipt" that is not complete for a false
// proof. Older Python and TypeScript clients do, whereas they report an absent receipt as temporary.
func rejectsPendingReceipt(userAgent string) bool {
	return strings.HasPrefix(userAgent, "scribe-ledger-python/") || strings.HasPrefix(userAgent, "scribe-ledger-typescript/")
}

// replaySubject serves POST /v1/admin/subjects/replay.
func (h subjectHandler) replaySubject(c *call) error {
	return h.serveAction(c, true, func(ctx context.Context, s *privacy.Service, r *privacy.Target) (any, error) {
		if err := checkListLedger(c, r.LedgerID); err != nil {
			return nil, err
		}
		result, err := s.Replay(ctx, r.ID, r.Status)
		return erasureJSON{Erasure: result}, explainUnused(err)
	})
}
