package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

type batchRequest struct {
	IdempotencyKey string          `json:"idempotency_key"`
	Ops            list[operation] `json:"ops"`
	Position       string          `json:"position"`
}

// An operation has those fields of scribe batch that a plain schema can describe. Encoding it drops the
// nulls, and yields the input of that command's parser.
type operation struct {
	Op               string      `json:"op"`
	Key              *string     `json:"key,omitzero"`
	KeyB64           []byte      `json:"key_b64,omitzero"`
	Value            *string     `json:"value,omitzero"`
	ValueB64         []byte      `json:"value_b64,omitzero"`
	ContentType      string      `json:"content_type,omitzero"`
	Subject          *string     `json:"subject,omitzero"`
	NoSubject        bool        `json:"no_subject,omitzero"`
	Amount           *string     `json:"amount,omitzero"`
	Min              *string     `json:"min,omitzero"`
	Max              *string     `json:"max,omitzero"`
	IfMatch          *versionTag `json:"if_match,omitzero"`
	IfNoneMatch      string      `json:"if_none_match,omitzero"`
	IfUnchangedSince *uint64     `json:"if_unchanged_since,omitzero"`
	Prefix           *string     `json:"prefix,omitzero"`
	PrefixB64        []byte      `json:"prefix_b64,omitzero"`
	Start            *string     `json:"start,omitzero"`
	StartB64         []byte      `json:"start_b64,omitzero"`
	End              *string     `json:"end,omitzero"`
	EndB64           []byte      `json:"end_b64,omitzero"`
}

// A versionTag is always a string in a request, whereas scribe batch takes a seq as a number.
type versionTag string

func (t versionTag) MarshalJSON() ([]byte, error) {
	if seq, err := strconv.ParseUint(string(t), 10, 64); err == nil {
		return json.Marshal(seq)
	}
	return json.Marshal(string(t))
}

type batchResponse struct {
	Count     uint64           `json:"count"`
	FirstSeq  *uint64          `json:"first_seq,omitempty"`
	LastSeq   *uint64          `json:"last_seq,omitempty"`
	Time      string           `json:"time,omitempty"`
	Balances  []string         `json:"balances,omitempty"`
	Committed bool             `json:"committed,omitempty"`
	Repeated  bool             `json:"repeated,omitempty"`
	Proven    *calljson.Proven `json:"proven"`
}

// check rejects an operation for which the parser or the client has no fitting error.
func (op *operation) check() error {
	if op.IfMatch != nil {
		if _, ok := calljson.ParseVersionTag(string(*op.IfMatch)); !ok {
			return errors.New(`if_match must be "SEQ", "SEQ-erased" or "*"`)
		}
	}
	if op.Subject != nil {
		return erasure.CheckName(*op.Subject)
	}
	return nil
}

// toOps validates the request and returns its operations.
func (r *batchRequest) toOps() ([]client.BatchOp, error) {
	if strings.TrimSpace(r.IdempotencyKey) == "" || strings.ContainsFunc(r.IdempotencyKey, unicode.IsControl) {
		return nil, badRequest("a batch requires an idempotency_key without control characters, so that a retry is safe")
	}
	if err := cmp.Or(checkCount("ops", len(r.Ops)), checkPosition("position", r.Position)); err != nil {
		return nil, err
	}
	for i := range r.Ops {
		if err := r.Ops[i].check(); err != nil {
			return nil, badRequest("op %d: %v", i, err)
		}
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(r.Ops); err != nil {
		return nil, err
	}
	ops, err := calljson.ParseBatch(text.String())
	if err != nil {
		return nil, badRequest("%v", err)
	}
	return ops, nil
}

func (s *server) writeBatch(ctx context.Context, c *call) (any, error) {
	var request batchRequest
	if err := c.decode(ctx, &request); err != nil {
		return nil, err
	}
	ops, err := request.toOps()
	if err != nil {
		return nil, err
	}
	if err := s.prepareWrite(ctx); err != nil {
		return nil, err
	}
	receipt, err := s.client.BatchProvenAfter(ctx, request.Position, ops, request.IdempotencyKey)
	if err != nil {
		return nil, err
	}
	proven, err := c.stateGuarantee(receipt.Proven)
	if err != nil {
		return nil, &client.OutcomeUnknownError{IdempotencyKey: request.IdempotencyKey, Err: err}
	}
	if receipt.Count == 0 {
		return batchResponse{Proven: proven}, nil
	}
	c.noteSent(receipt.FirstSeq, receipt.LastSeq)
	return batchResponse{
		Count:     receipt.Count,
		FirstSeq:  &receipt.FirstSeq,
		LastSeq:   &receipt.LastSeq,
		Time:      receipt.Time.Format(humanize.TimeLayout),
		Balances:  strings.Fields(string(receipt.Balances)),
		Committed: receipt.Committed,
		Repeated:  receipt.Repeated,
		Proven:    proven,
	}, nil
}

// prepareWrite has the client pin a checkpoint before its first write. It then sends no write to a ledger
// with another verifier key, and does not take the receipt of an earlier write for a new one.
// prepareWrite also fails a call as a whole if the client would stop each of its writes.
func (s *server) prepareWrite(ctx context.Context) error {
	if err := s.client.CheckKeyName(ctx); err != nil {
		return fmt.Errorf("%w%s", err, nothingWritten)
	}
	if s.hasPinned.Load() {
		return nil
	}
	_, err := s.client.Checkpoint(ctx)
	hasNoCheckpoint := client.IsCode(err, client.CodeNoRoute)
	if err != nil && !hasNoCheckpoint {
		return fmt.Errorf("%w%s", err, nothingWritten)
	}
	s.hasPinned.Store(true)
	return nil
}
