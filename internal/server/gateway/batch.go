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
	IdempotencyKey string      `json:"idempotency_key"`
	Ops            []operation `json:"ops"`
	Position       string      `json:"position"`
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
	Amount           amount      `json:"amount,omitzero"`
	Min              amount      `json:"min,omitzero"`
	Max              amount      `json:"max,omitzero"`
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

func (t *versionTag) UnmarshalText(text []byte) error {
	if _, ok := calljson.ParseVersionTag(string(text)); !ok {
		return errors.New("invalid version tag")
	}
	*t = versionTag(text)
	return nil
}

// DescribeJSON implements calljson.Scalar.
func (*versionTag) DescribeJSON() string { return `a string of the form "SEQ", "SEQ-erased" or "*"` }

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

func (op *operation) toClient() (client.BatchOp, error) {
	if op.Subject != nil { // Neither the parser nor the client has a fitting error for an invalid name.
		if err := erasure.CheckName(*op.Subject); err != nil {
			return client.BatchOp{}, err
		}
	}

	// The parser only needs to know which form of value there is. Encoding a large one to parse it
	// again would take a quarter of the call's time.
	fields, value := *op, op.ValueB64
	if op.Value != nil {
		fields.Value, value = new(""), []byte(*op.Value)
	}
	if op.ValueB64 != nil {
		fields.ValueB64 = []byte{}
	}

	text, err := json.Marshal(&fields)
	if err != nil {
		return client.BatchOp{}, err
	}
	parsed, err := calljson.ParseOperation(text)
	parsed.Value = value
	return parsed, err
}

// toOps validates the request and returns its operations.
func (r *batchRequest) toOps() ([]client.BatchOp, error) {
	if strings.TrimSpace(r.IdempotencyKey) == "" || strings.ContainsFunc(r.IdempotencyKey, unicode.IsControl) {
		return nil, badRequest("a batch requires an idempotency_key without control characters, so that a retry is safe")
	}
	if err := cmp.Or(checkCount("ops", len(r.Ops)), checkPosition("position", r.Position)); err != nil {
		return nil, err
	}
	ops := make([]client.BatchOp, len(r.Ops))
	for i := range ops {
		var err error
		ops[i], err = r.Ops[i].toClient()
		if err != nil {
			return nil, badRequest("op %d: %v", i, err)
		}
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
	if err := s.checkKeyName(ctx); err != nil {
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

// checkKeyName fails a call as a whole if a replaced access key would stop each of its writes.
func (s *server) checkKeyName(ctx context.Context) error {
	if err := s.client.CheckKeyName(ctx); err != nil {
		return fmt.Errorf("%w%s", err, nothingWritten)
	}
	return nil
}
