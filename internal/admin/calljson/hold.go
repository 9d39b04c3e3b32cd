package calljson

import (
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

type holdFields struct {
	Action  client.HoldAction `json:"action"`
	Timeout Integer           `json:"timeout"`
	Step    nullable[string]  `json:"step"`
	Amount  Integer           `json:"amount"`
	Exceed  bool              `json:"exceed"`
	Force   bool              `json:"force"`
}

// ErrEmptyStep rejects an id that its caller may have lost. Without one, a capture would close its hold.
var ErrEmptyStep = errors.New("the id of the step is empty; omit it for the final capture")

func (f *holdFields) toStep() (step *client.HoldStep, err error) {
	step = &client.HoldStep{Action: f.Action, Amount: f.Amount.Int, Exceed: f.Exceed, Force: f.Force}
	if f.Step.present && (f.Step.value == nil || *f.Step.value == "") {
		return nil, ErrEmptyStep
	}
	if f.Step.present {
		step.Step = *f.Step.value
	}

	if f.Timeout.Int == nil {
		return step, nil
	}
	if !f.Timeout.Int.IsInt64() {
		return nil, errTimeout
	}
	step.Timeout, err = HoldTimeout(f.Timeout.Int.Int64())
	return step, err
}

var errTimeout = fmt.Errorf("the timeout must be from 1 to %d seconds", int64(transfer.MaxTimeout))

// HoldTimeout converts the timeout of a reservation. It rejects a number that would overflow.
func HoldTimeout(seconds int64) (time.Duration, error) {
	if seconds < 1 || seconds > transfer.MaxTimeout {
		return 0, errTimeout
	}
	return time.Duration(seconds) * time.Second, nil
}
