package gateway

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
)

type transferRequest struct {
	Transfers []listedTransfer `json:"transfers"`
}

type listedTransfer struct {
	transfer
	Hold  *holdStep `json:"hold"`
	Sweep *sweep    `json:"sweep"`
}

type sweep struct {
	From string `json:"from"`
	To   string `json:"to"`
	UpTo amount `json:"up_to"`
}

type transfer struct {
	Key     string        `json:"key"`
	Adds    []transferAdd `json:"adds"`
	Data    *string       `json:"data"`
	Subject *string       `json:"subject"`
}

type transferAdd struct {
	Key      string `json:"key"`
	Amount   amount `json:"amount"`
	Min      amount `json:"min"`
	Max      amount `json:"max"`
	IfExists bool   `json:"if_exists"`
	Force    bool   `json:"force"`
}

type transferResponse struct {
	Results []transferResult `json:"results"`
}

type transferResult struct {
	calljson.TransferResult
	Error *problem `json:"error,omitempty"`
}

// toClient returns a valid transfer. Submitting it validates too, but checkKeyName may need the ledger and fail first.
func (t *listedTransfer) toClient() (out client.Transfer, err error) {
	out.Key = t.Key
	if t.Hold != nil {
		out.Hold, err = t.Hold.toClient()
	}
	if err != nil {
		return out, err
	}

	if s := t.Sweep; s != nil {
		out.Sweep = &client.Sweep{From: s.From, To: s.To, UpTo: s.UpTo.value.Int}
	}
	if t.Subject != nil {
		if *t.Subject == "" {
			return out, errors.New("the subject is empty; omit it to store data that cannot be erased")
		}
		out.Subject = *t.Subject
	}
	if t.Data != nil {
		out.Data = json.RawMessage(*t.Data)
	}
	for _, add := range t.Adds {
		out.Adds = append(out.Adds, client.TransferAdd{
			Key: add.Key, Amount: add.Amount.value.Int, Min: add.Min.value.Int, Max: add.Max.value.Int, IfExists: add.IfExists, Force: add.Force})
	}
	return out, out.Validate()
}

func (s *server) submitTransfers(ctx context.Context, c *call) (any, error) {
	var request transferRequest
	if err := c.decode(ctx, &request); err != nil {
		return nil, err
	}
	if err := checkCount("transfers", len(request.Transfers)); err != nil {
		return nil, err
	}
	transfers := make([]client.Transfer, len(request.Transfers))
	for i := range transfers {
		var err error
		transfers[i], err = request.Transfers[i].toClient()
		if err != nil {
			return nil, badRequest("invalid transfer %d: %v", i, err)
		}
	}
	if err := s.checkKeyName(ctx); err != nil {
		return nil, err
	}
	results, err := s.client.SubmitTransfers(ctx, transfers)
	if err != nil {
		return nil, badRequest("%v", err)
	}
	if err := calljson.FindHeldBack(results); err != nil {
		return nil, err
	}

	described := make([]transferResult, len(results))
	for i := range results {
		described[i] = c.describeTransfer(transfers[i].Key, &results[i])
		s.metrics.transfers.WithLabelValues(string(described[i].Outcome)).Inc()
	}
	if len(described) == 1 && described[0].Error != nil {
		return nil, described[0].Error
	}
	return transferResponse{described}, nil
}

func (c *call) describeTransfer(key string, r *client.TransferResult) transferResult {
	if r.Err == nil {
		if _, err := c.stateGuarantee(r.Proven); err != nil {
			r = &client.TransferResult{Outcome: client.TransferUnknown, Err: &client.OutcomeUnknownError{Err: err}}
		}
	}
	out := transferResult{TransferResult: calljson.ToTransferResult(key, r)}
	if r.Err != nil {
		out.Error = classify(r.Err)
		if rejection, ok := errors.AsType[*client.Error](r.Err); ok && !out.Error.OutcomeUnknown {
			out.Error.Key = rejection.Key // as of a capture's payment
		}
		c.noteProblem(out.Error)
		return out
	}
	c.noteSent(r.Seq, max(r.Seq, r.Receipt.LastSeq))
	return out
}
