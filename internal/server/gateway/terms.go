package gateway

import (
	"context"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
)

type accountRequest struct {
	Key string `json:"key"`
}

type limitRequest struct {
	Key string `json:"key"`
	Min string `json:"min"`
	Max string `json:"max"`
}

// A termsChange changes the terms of the account with a key.
type termsChange func(c *client.Client, ctx context.Context, key string) (client.Account, error)

func (s *server) limitAccount(ctx context.Context, c *call) (any, error) {
	var request limitRequest
	if err := c.decode(ctx, &request); err != nil {
		return nil, err
	}

	bounds := terms.Request{Min: terms.BoundText(request.Min), Max: terms.BoundText(request.Max)}
	if _, err := bounds.Change(); err != nil {
		return nil, badRequest("invalid limit: %v", err)
	}

	return s.changeTerms(ctx, c, request.Key, func(ledger *client.Client, ctx context.Context, key string) (client.Account, error) {
		return ledger.LimitAccount(ctx, key, client.AccountLimits{Min: request.Min, Max: request.Max})
	})
}

// setState returns the route that changes the state of an account.
func (s *server) setState(change termsChange) route {
	return func(ctx context.Context, c *call) (any, error) {
		var request accountRequest
		if err := c.decode(ctx, &request); err != nil {
			return nil, err
		}
		return s.changeTerms(ctx, c, request.Key, change)
	}
}

func (s *server) changeTerms(ctx context.Context, c *call, key string, change termsChange) (any, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	if err := s.checkKeyName(ctx); err != nil {
		return nil, err
	}

	account, err := change(s.client, ctx, key)
	if err != nil {
		return nil, err
	}
	if _, err := c.stateGuarantee(account.Proven); err != nil {
		return nil, &client.OutcomeUnknownError{Err: err}
	}

	c.noteSent(account.Seq, account.Seq)
	return calljson.ToAccount(key, &account), nil
}
