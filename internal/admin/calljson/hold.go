package calljson

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// A HoldStep turns a client.Transfer into a call of a hold. That transfer has the hold's key, and the adds
// that the caller gives: one debit for a reservation, the payments for a capture, and none for a void.
type HoldStep struct {
	Action  string // transfer.Reserve, transfer.Capture or transfer.Void
	Timeout time.Duration
}

type holdFields struct {
	Action  string  `json:"action"`
	Timeout Integer `json:"timeout"`
}

func (f *holdFields) toStep() (*HoldStep, error) {
	if f.Timeout.Int == nil {
		return &HoldStep{Action: f.Action}, nil
	}
	if !f.Timeout.Int.IsInt64() {
		return nil, errTimeout
	}

	timeout, err := HoldTimeout(f.Timeout.Int.Int64())
	return &HoldStep{Action: f.Action, Timeout: timeout}, err
}

var errTimeout = fmt.Errorf("the timeout must be from 1 to %d seconds", int64(transfer.MaxTimeout))

// HoldTimeout converts the timeout of a reservation. It rejects a number that would overflow.
func HoldTimeout(seconds int64) (time.Duration, error) {
	if seconds < 1 || seconds > transfer.MaxTimeout {
		return 0, errTimeout
	}
	return time.Duration(seconds) * time.Second, nil
}

// Validate returns the reason why the call for t is invalid, or nil. It sends no request.
func (s *HoldStep) Validate(t *client.Transfer) error {
	switch {
	case s.Action == transfer.Reserve && len(t.Adds) != 1:
		return errors.New("a reservation has exactly one add, which is its debit")
	case s.Action == transfer.Reserve:
		reservation := s.toReservation(t)
		return reservation.Validate()
	case s.Timeout != 0:
		return errors.New("only a reservation has a timeout")
	case s.Action == transfer.Capture:
		return t.ValidateCapture()
	case s.Action != transfer.Void:
		return fmt.Errorf("the action of a hold is reserve, capture or void, and not %.20q", s.Action)
	case len(t.Adds) > 0 || t.Subject != "":
		return errors.New("a void has neither adds nor a subject")
	}
	return client.ValidateHoldKey(t.Key)
}

// Submit makes the call for t, which Validate must have accepted. An error is in the result.
func (s *HoldStep) Submit(ctx context.Context, c *client.Client, t *client.Transfer) (result client.TransferResult) {
	switch s.Action {
	case transfer.Reserve:
		result, _ = c.Reserve(ctx, s.toReservation(t))
	case transfer.Capture:
		result, _ = c.Capture(ctx, *t)
	default:
		result, _ = c.Void(ctx, t.Key)
	}
	return result
}

func (s *HoldStep) toReservation(t *client.Transfer) client.Reservation {
	return client.Reservation{Key: t.Key, Debit: t.Adds[0], Timeout: s.Timeout, Data: t.Data, Subject: t.Subject}
}
