package client

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"
	"unicode/utf8"
)

// BatchOp is one write of a batch: OpPut or OpDelete.
type BatchOp struct {
	Op          Op
	Key         string
	Value       []byte
	ContentType string
	If          Condition // of the state before the batch
}

// BatchReceipt says what a batch appended: Count entries from FirstSeq on, in the order of its ops.
type BatchReceipt struct {
	FirstSeq uint64
	Count    uint64
	Time     time.Time
}

type wireOp struct {
	Op          Op      `json:"op"`
	Key         *string `json:"key,omitempty"`
	KeyB64      *string `json:"key_b64,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueB64    *string `json:"value_b64,omitempty"`
	ContentType string  `json:"content_type,omitempty"`
	IfMatch     *uint64 `json:"if_match,omitempty"`
	IfNoneMatch string  `json:"if_none_match,omitempty"`
	IfUnchanged *uint64 `json:"if_unchanged_since,omitempty"`
	Idempotency string  `json:"idempotency_key,omitempty"` // in a stream
}

// byteForm chooses between text and base64 for a key or a value.
type byteForm func(string) (text, b64 *string)

func (o *BatchOp) wire() wireOp { return o.wireAs(shorterForm) }

func (o *BatchOp) wireAs(form byteForm) (w wireOp) {
	w.Op, w.ContentType = o.Op, o.ContentType
	w.Key, w.KeyB64 = form(o.Key)
	if o.Op == OpPut {
		w.Value, w.ValueB64 = form(string(o.Value))
	}
	switch o.If.kind {
	case ifSeq:
		w.IfMatch = &o.If.seq
	case ifUnchanged:
		w.IfUnchanged = &o.If.seq
	case ifAbsent:
		w.IfNoneMatch = "*"
	}
	return w
}

// shorterForm is splitBytes, but takes base64 also for a text that the escapes of JSON would make longer: a zero takes six bytes there.
func shorterForm(s string) (text, b64 *string) {
	const slack = 32 // short texts stay readable
	escaped := len(s)
	for _, r := range s {
		switch {
		case r == '"', r == '\\', r == '\n', r == '\r', r == '\t':
			escaped++
		case r < ' ', r == '<', r == '>', r == '&':
			escaped += 5
		case r == '\u2028', r == '\u2029':
			escaped += 3
		}
	}
	if escaped > base64.StdEncoding.EncodedLen(len(s))+slack {
		return nil, new(base64.StdEncoding.EncodeToString([]byte(s)))
	}
	return splitBytes(s)
}

// Batch appends all ops or none. An empty idempotencyKey makes a random one. Errors as for Put; the op at fault is in
// Error.OpIndex. A ledger takes a request of 64 MiB, in which keys and values are up to a third longer than they are here.
func (c *Client) Batch(ctx context.Context, ops []BatchOp, idempotencyKey string) (BatchReceipt, error) {
	receipt, err := c.batch(ctx, ops, idempotencyKey, shorterForm)
	if !IsCode(err, CodeIdempotencyMismatch) || !slices.ContainsFunc(ops, isShortened) {
		return receipt, err
	}
	// A ledger knows a batch by its bytes, and an older version of this package may have sent this one with every text as text.
	receipt, again := c.batch(ctx, ops, idempotencyKey, splitBytes)
	if e, ok := errors.AsType[*Error](again); ok && e.Status == http.StatusRequestEntityTooLarge {
		return receipt, err
	}
	return receipt, again
}

// isShortened says that a text of the op is sent as base64.
func isShortened(o BatchOp) bool {
	w := o.wire()
	return w.KeyB64 != nil && utf8.ValidString(o.Key) || w.ValueB64 != nil && utf8.Valid(o.Value)
}

func (c *Client) batch(ctx context.Context, ops []BatchOp, idempotencyKey string, form byteForm) (BatchReceipt, error) {
	wire := make([]wireOp, len(ops))
	for i := range ops {
		wire[i] = ops[i].wireAs(form)
	}
	body, err := json.Marshal(map[string]any{"ops": wire})
	if err != nil {
		return BatchReceipt{}, err
	}
	const path = "/v1/batch"
	r := &call{method: http.MethodPost, target: path, body: body, limit: 1 << 20,
		header: map[string]string{"Content-Type": "application/json"}, key: c.keyOr(idempotencyKey)}
	a, err := c.do(ctx, r)
	if err != nil {
		return BatchReceipt{}, err
	}
	var w struct {
		FirstSeq *uint64 `json:"first_seq"`
		Count    uint64  `json:"count"`
		Time     string  `json:"time"`
	}
	if err := json.Unmarshal(a.body, &w); err != nil || w.FirstSeq == nil || w.Count != uint64(len(ops)) {
		return BatchReceipt{}, r.unknown(&ProtocolError{Path: path, Problem: "the receipt is not one of this batch"})
	}
	out := BatchReceipt{FirstSeq: *w.FirstSeq, Count: w.Count}
	if out.Time, err = parseTime(w.Time); err != nil {
		return BatchReceipt{}, r.unknown(&ProtocolError{Path: path, Problem: "the receipt has no time"})
	}
	return out, nil
}
