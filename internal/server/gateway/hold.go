package gateway

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	records "github.com/scribe-ledger/scribe/internal/payments/transfer"
)

type reserveRequest struct {
	Key            string      `json:"key"`
	Debit          transferAdd `json:"debit"`
	TimeoutSeconds int64       `json:"timeout_seconds"`
	Data           *string     `json:"data"`
	Subject        *string     `json:"subject"`
}

type voidRequest struct {
	Key string `json:"key"`
}

func (s *server) reserveHold(ctx context.Context, c *call) (any, error) {
	var request reserveRequest
	if err := c.decode(ctx, &request); err != nil {
		return nil, err
	}

	timeout, err := calljson.HoldTimeout(request.TimeoutSeconds)
	if err != nil {
		return nil, badRequest("timeout_seconds: %v", err)
	}
	given := transfer{Key: request.Key, Adds: []transferAdd{request.Debit}, Data: request.Data, Subject: request.Subject}
	t, err := given.toClient()
	if err != nil {
		return nil, badRequest("invalid hold: %v", err)
	}
	return s.submitHoldStep(ctx, c, calljson.HoldStep{Action: records.Reserve, Timeout: timeout}, &t)
}

func (s *server) captureHold(ctx context.Context, c *call) (any, error) {
	var request transfer
	if err := c.decode(ctx, &request); err != nil {
		return nil, err
	}

	t, err := request.toClient()
	if err != nil {
		return nil, badRequest("invalid hold: %v", err)
	}
	return s.submitHoldStep(ctx, c, calljson.HoldStep{Action: records.Capture}, &t)
}

func (s *server) voidHold(ctx context.Context, c *call) (any, error) {
	var request voidRequest
	if err := c.decode(ctx, &request); err != nil {
		return nil, err
	}
	return s.submitHoldStep(ctx, c, calljson.HoldStep{Action: records.Void}, &client.Transfer{Key: request.Key})
}

func (s *server) submitHoldStep(ctx context.Context, c *call, step calljson.HoldStep, t *client.Transfer) (any, error) {
	if err := step.Validate(t); err != nil {
		return nil, badRequest("invalid hold: %v", err)
	}
	if err := s.checkKeyName(ctx); err != nil {
		return nil, err
	}

	result := step.Submit(ctx, s.client, t)
	described := c.describeTransfer(t.Key, &result)
	s.metrics.transfers.WithLabelValues(string(described.Outcome)).Inc()
	if described.Error == nil {
		return described, nil
	}

	if rejection, ok := errors.AsType[*client.Error](result.Err); ok && described.Error.Proven != nil {
		described.Error.Key = rejection.Key // of the capture's add
	}
	return nil, described.Error
}
