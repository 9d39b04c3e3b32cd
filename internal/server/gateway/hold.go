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

type voidRequest struct {
	Key  string  `json:"key"`
	Data *string `json:"data"`
}

// A holdStep makes a transfer of a list a step of a hold.
type holdStep struct {
	Action         client.HoldAction `json:"action"`
	TimeoutSeconds int64             `json:"timeout_seconds"`
}

func (h *holdStep) toClient() (step *client.HoldStep, err error) {
	step = &client.HoldStep{Action: h.Action}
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
	return s.submitHoldStep(ctx, c, listedTransfer{given, &holdStep{client.HoldReserve, request.TimeoutSeconds}})
}

func (s *server) captureHold(ctx context.Context, c *call) (any, error) {
	var request transfer
	if err := c.decode(ctx, &request); err != nil {
		return nil, err
	}
	return s.submitHoldStep(ctx, c, listedTransfer{request, &holdStep{Action: client.HoldCapture}})
}

func (s *server) voidHold(ctx context.Context, c *call) (any, error) {
	var request voidRequest
	if err := c.decode(ctx, &request); err != nil {
		return nil, err
	}
	given := transfer{Key: request.Key, Data: request.Data}
	return s.submitHoldStep(ctx, c, listedTransfer{given, &holdStep{Action: client.HoldVoid}})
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
