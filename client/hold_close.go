package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// This file implements the table in "The calls of a hold" of docs/reference/format/transfer.md.

// maxClosingPasses suffices because other calls can get ahead only twice: with the reservation, and with
// its closing.
const maxClosingPasses = 3

// A holdClosing is a valid capture, void or expiry.
type holdClosing struct {
	holdKey string
	// partial is the closing's request with only the caller's adds. The others follow from the reservation.
	partial  *transferRequest
	isExpiry bool
}

func (c *Client) closeHold(ctx context.Context, h *holdClosing) (TransferResult, error) {
	l := &transferList{c: c}
	for pass := range maxClosingPasses {
		t := &listedTransfer{transferRequest: h.partial}
		values, err := l.getValues(ctx, append(t.recordKeys(), h.holdKey))
		switch {
		case err != nil && pass > 0:
			t.fail(unknownTransfer(err)) // as in step 4 of a transfer
		case err != nil:
			t.fail(err)
		default:
			l.decideClosing(ctx, h, t, values)
		}

		if !t.isOpen() {
			return t.result, t.result.Err
		}
	}

	err := unknownTransfer(fmt.Errorf("the server has reported a record of the hold %q that does not exist", h.holdKey))
	return TransferResult{Outcome: TransferUnknown, Err: err}, err
}

// decideClosing gives t its result from values, which are one state of the hold. It leaves t open if
// another call has changed that state since.
func (l *transferList) decideClosing(ctx context.Context, h *holdClosing, t *listedTransfer, values map[string]*Value) {
	stored := values[h.holdKey]
	if stored == nil {
		if t.isVoid() && !h.isExpiry {
			l.voidEarly(ctx, h.holdKey, t)
		} else {
			t.fail(fmt.Errorf("client: %q: %w", h.holdKey, ErrHoldNotFound))
		}
		return
	}

	record, isRecord := parseTransferRecord(stored)
	isDeclined := isRecord && record.Hold != nil && record.Outcome == transfer.Declined
	switch {
	case isDeclined && t.isVoid():
		t.result = declinedBy(stored, record)
	case !isRecord || !record.OpensHold():
		t.result = conflictWith(stored)
	default:
		l.closeReservation(ctx, h, t, record, values)
	}
}

// voidEarly takes the reservation's key, so that a late reservation cannot hold money that no call releases.
func (l *transferList) voidEarly(ctx context.Context, holdKey string, t *listedTransfer) {
	t.transferRequest = &transferRequest{key: holdKey, data: t.data, hold: t.hold}
	t.batch = l.c.newListedBatch(ctx, t.recordOps(transfer.NewEarlyVoid()))
	t.rejection = &DeclineReason{Code: CodeVoided}

	receipt, err := l.sendAlone(ctx, t)
	if err != nil {
		// No batch has preceded this one, so its rejection is definite.
		l.settleApplying(t, receipt, err)
		return
	}
	l.settleDeclining(t, receipt, nil)
}

// closeReservation is decideClosing for a hold whose reservation was applied.
func (l *transferList) closeReservation(ctx context.Context, h *holdClosing, t *listedTransfer, reservation *transfer.Record,
	values map[string]*Value) {
	closing := values[t.key]
	adds, err := reservation.ClosingAdds(t.recordedAdds())
	switch {
	case err != nil && closing != nil:
		t.result = conflictWith(closing) // No stored closing can have these payments.
		return
	case err != nil:
		t.fail(fmt.Errorf("client: %q: %w", h.holdKey, err))
		return
	}

	complete := *h.partial
	complete.adds = opsOfRecordedAdds(adds)
	t.transferRequest = &complete
	if closing != nil {
		l.compareRecords(ctx, []*listedTransfer{t}, values)
		return
	}

	if h.isExpiry {
		deadline := values[h.holdKey].Time.Add(time.Duration(reservation.TimeoutSeconds()) * time.Second)
		if err := l.c.checkDue(ctx, deadline); err != nil {
			t.fail(fmt.Errorf("client: %q: %w", h.holdKey, err))
			return
		}
	}

	t.batch = l.c.newListedBatch(ctx, t.applyingOps())
	receipt, err := l.sendAlone(ctx, t)
	l.settleApplying(t, receipt, err)
	if rejection, ok := errors.AsType[*Error](err); ok && t.rejection != nil {
		// A decline would use up the only key under which the money can be released.
		rejection.Key = t.rejection.Key // The caller has not seen the batch that OpIndex refers to.
		t.fail(err)
	}
}

// checkDue returns ErrHoldNotDue unless two clocks have passed deadline, so that one wrong clock cannot
// expire every hold. The time of the ledger's entries would not do, because it never comes back from a jump.
func (c *Client) checkDue(ctx context.Context, deadline time.Time) error {
	if time.Now().Before(deadline) {
		return ErrHoldNotDue
	}

	r := &call{method: http.MethodGet, target: "/livez", limit: maxSmallResponse}
	response, err := c.do(ctx, r)
	if err != nil {
		return err
	}

	nodeTime, err := http.ParseTime(response.header.Get("Date"))
	if err != nil {
		return &ProtocolError{Path: r.target, Problem: "it has no valid Date header, so the node's time is unknown"}
	}
	if nodeTime.Before(deadline) {
		return fmt.Errorf("%w by the clock of %s", ErrHoldNotDue, response.endpoint)
	}
	return nil
}
