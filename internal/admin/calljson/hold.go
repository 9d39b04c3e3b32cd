package calljson

import (
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

type holdFields struct {
	Action  client.HoldAction `json:"action"`
	Timeout Integer           `json:"timeout"`
}

func (f *holdFields) toStep() (*client.HoldStep, error) {
	if f.Timeout.Int == nil {
		return &client.HoldStep{Action: f.Action}, nil
	}
	if !f.Timeout.Int.IsInt64() {
		return nil, errTimeout
	}

	timeout, err := HoldTimeout(f.Timeout.Int.Int64())
	return &client.HoldStep{Action: f.Action, Timeout: timeout}, err
}

var errTimeout = fmt.Errorf("the timeout must be from 1 to %d seconds", int64(transfer.MaxTimeout))

// HoldTimeout converts the timeout of a reservation. It rejects a number that would overflow.
func HoldTimeout(seconds int64) (time.Duration, error) {
	if seconds < 1 || seconds > transfer.MaxTimeout {
		return 0, errTimeout
	}
	return time.Duration(seconds) * time.Second, nil
}
