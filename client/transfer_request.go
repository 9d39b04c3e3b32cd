package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// Validate returns the reason why [Client.SubmitTransfers] would reject t as invalid, or nil. It sends no
// request.
func (t *Transfer) Validate() error {
	_, err := t.newCall()
	return err
}

// A transferCall is one call for a valid transfer. All its attempts have the same salt.
type transferCall struct {
	transfer.Request

	// prepareTransfer sets these.
	body    []byte
	mode    proofMode
	pending pendingWrite // only with verifier keys

	mu       sync.Mutex // guards the fields below, because a shared request can outlive the call
	attempts int        // that may have made the transfer, or may still make it
	isOver   bool       // the call has its result, so no further attempt may begin
}

func (t *Transfer) newCall() (*transferCall, error) {
	if err := checkSubject(t.Subject); err != nil {
		return nil, err
	}
	if len(t.Adds) > transfer.MaxAdds {
		return nil, fmt.Errorf("it has %d adds, and the limit is %d", len(t.Adds), transfer.MaxAdds)
	}
	data, err := json.Marshal(t.Data)
	if err != nil {
		return nil, fmt.Errorf("its data is not JSON: %w", err)
	}
	hold, options, err := t.Hold.toRequested()
	if err != nil {
		return nil, err
	}

	adds := make([]transfer.Add, len(t.Adds))
	for i, add := range t.Adds {
		adds[i] = transfer.Add{Key: add.Key, Amount: decimalOrEmpty(add.Amount), Min: decimalOrEmpty(add.Min),
			Max: decimalOrEmpty(add.Max), IfExists: add.IfExists, Force: add.Force}
	}

	call := &transferCall{Request: transfer.Request{Key: t.Key, Adds: adds, Hold: hold, HoldOptions: options,
		Data: transfer.CleanData(data), Subject: t.Subject, Salt: transfer.NewSalt()}}
	if s := t.Sweep; s != nil {
		call.Sweep = &transfer.SweepRequest{From: s.From, To: s.To, UpTo: decimalOrEmpty(s.UpTo)}
	}
	return call, call.Validate()
}

// toRequested converts s, which may be nil.
func (s *HoldStep) toRequested() (_ *transfer.Hold, options transfer.HoldOptions, _ error) {
	if s == nil {
		return nil, options, nil
	}

	hold := &transfer.Hold{Action: string(s.Action), Step: s.Step}
	options = transfer.HoldOptions{Amount: decimalOrEmpty(s.Amount), Exceeds: s.Exceed, Forces: s.Force}
	switch {
	case s.Action != HoldReserve && s.Timeout != 0:
		return nil, options, errors.New("only a reservation has a timeout")
	case s.Action != HoldReserve:
		return hold, options, nil
	case s.Timeout <= 0 || s.Timeout > transfer.MaxTimeout*time.Second:
		return nil, options, fmt.Errorf("its timeout is %v, but must be positive and at most 100 years", s.Timeout)
	}

	seconds := (s.Timeout + time.Second - 1) / time.Second
	hold.Timeout = strconv.FormatInt(int64(seconds), 10)
	return hold, options, nil
}

// countAdds returns the number of adds that follow the record that applies t.
func (t *transferCall) countAdds() int {
	switch {
	case t.IsStep():
		return len(t.Adds) + 3 // the payer, its held amount and the tally
	case t.IsClosing() || t.Sweep != nil:
		return len(t.Adds) + 2
	case t.Hold != nil:
		return len(t.Adds) + 1
	}
	return len(t.Adds)
}

// countEntries returns the number of entries that applying t appends.
func (t *transferCall) countEntries() int {
	if t.Subject != "" {
		return 2 + t.countAdds()
	}
	return 1 + t.countAdds()
}

// beginAttempt must precede each request for t. It reports false if the call is over.
func (t *transferCall) beginAttempt() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.isOver {
		t.attempts++
	}
	return !t.isOver
}

// failAttempt records the error of an attempt, which has made nothing unless its outcome is unknown.
func (t *transferCall) failAttempt(err error) {
	// The salt is new, so a mismatch means that an attempt was altered on its way, and has stored a record.
	if isOutcomeUnknown(err) || IsCode(err, CodeIdempotencyMismatch) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.attempts--
}

// fail ends the call without an outcome. The error is definite only if every attempt has made nothing.
func (t *transferCall) fail(err error) TransferResult {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isOver = true
	if t.attempts > 0 {
		err = &OutcomeUnknownError{Err: withoutIdempotencyKey(err)}
	}
	return TransferResult{Outcome: TransferUnknown, Err: err}
}
