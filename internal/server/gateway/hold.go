package gateway

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
)

type reserveRequest struct {
	Key            string      `json:"key"`
	Debit          transferAdd `json:"debit"`
	TimeoutSeconds int64       `json:"timeout_seconds"`
	Data           *string     `json:"data"`
	Subject        *string     `json:"subject"`
}

type captureRequest struct {
	transfer
	stepOptions
}

// stepOptions are the fields that a capture has both alone and in a list.
type stepOptions struct {
	Step   *string `json:"step"`
	Exceed bool    `json:"exceed"`
	Force  bool    `json:"force"`
}

type voidRequest struct {
	Key  string  `json:"key"`
	Data *string `json:"data"`
}

// A holdStep makes a transfer of a list a step of a hold.
type holdStep struct {
	Action         client.HoldAction `json:"action"`
	TimeoutSeconds int64             `json:"timeout_seconds"`
	Amount         amount            `json:"amount"`
	stepOptions
}

func (h *holdStep) toClient() (step *client.HoldStep, err error) {
	step = &client.HoldStep{Action: h.Action, Amount: h.Amount.value.Int, Exceed: h.Exceed, Force: h.Force}
	if h.Step != nil && *h.Step == "" {
		return nil, calljson.ErrEmptyStep
	}
	if h.Step != nil {
		step.Step = *h.Step
	}

	if h.Action != client.HoldReserve && h.TimeoutSeconds == 0 {
		return step, nil
	}

	step.Timeout, err = calljson.HoldTimeout(h.TimeoutSeconds)
	if err != nil {
		return nil, fmt.Errorf("timeout_seconds: %w", err)
	}
	return step, nil
}

func (s *server) reserveHold(ctx context.Context, c *call) (any, error) {
	var request reserveRequest
	if err := c.decode(ctx, &request); err != nil {
		return nil, err
	}

	given := transfer{Key: request.Key, Adds: []transferAdd{request.Debit}, Data: request.Data, Subject: request.Subject}
	return s.submitHoldStep(ctx, c, listedTransfer{transfer: given, Hold: &holdStep{Action: client.HoldReserve, TimeoutSeconds: request.TimeoutSeconds}})
}

func (s *server) captureHold(ctx context.Context, c *call) (any, error) {
	var request captureRequest
	if err := c.decode(ctx, &request); err != nil {
		return nil, err
	}
	step := &holdStep{Action: client.HoldCapture, stepOptions: request.stepOptions}
	return s.submitHoldStep(ctx, c, listedTransfer{transfer: request.transfer, Hold: step})
}

func (s *server) voidHold(ctx context.Context, c *call) (any, error) {
	var request voidRequest
	if err := c.decode(ctx, &request); err != nil {
		return nil, err
	}
	given := transfer{Key: request.Key, Data: request.Data}
	return s.submitHoldStep(ctx, c, listedTransfer{transfer: given, Hold: &holdStep{Action: client.HoldVoid}})
}

func (s *server) submitHoldStep(ctx context.Context, c *call, given listedTransfer) (any, error) {
	t, err := given.toClient()
	if err != nil {
		return nil, badRequest("invalid hold: %v", err)
	}
	if err := s.checkKeyName(ctx); err != nil {
		return nil, err
	}

	result, _ := s.client.SubmitTransfer(ctx, t) // The result has the error too.
	described := c.describeTransfer(t.Key, &result)
	s.metrics.transfers.WithLabelValues(string(described.Outcome)).Inc()
	if described.Error != nil {
		return nil, described.Error
	}
	return described, nil
}
