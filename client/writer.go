package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
)

// A Writer sends what it has once that is so many operations, or bytes.
const (
	writerOps   = 4096
	writerBytes = 4 << 20
)

// MaxWriterValueBytes is the largest value of a Writer: in base64, and with its key, it fits the 64 MiB of a stream's operation.
const MaxWriterValueBytes = 47 << 20

const streamPath = "/v1/stream"

// Written is what became of one operation of a Writer.
type Written struct {
	Key     string
	Receipt Receipt
	Err     error // *Error: the ledger has refused the operation, and nothing was appended for it
}

// Writer writes many operations with few requests. Each is durable, and succeeds or fails, by itself; they take effect in their order.
//
// Every operation has an idempotency key, so what a lost connection or leader leaves open is sent again and applied once, as long as
// the ledger remembers the keys: those of its last 100,000 such writes. A Writer is for one goroutine. Its receipts are not
// proven, whatever Options.Verifiers says.
type Writer struct {
	c    *Client
	each func(Written) error
	name string // what its idempotency keys begin with
	sent uint64 // operations before those that wait

	body bytes.Buffer
	keys []string // of the operations that wait
	// guarded has the keys of those that may be refused. A refusal is not remembered, so the retry of one must not meet a later
	// operation on its key.
	guarded map[string]bool
	unknown bool // some of them may have been applied by a Flush that has failed
}

// NewWriter returns a Writer that calls each with the outcome of every operation, in their order, from Write and Flush. These return the
// first error of each. With nil for each, they return the first refusal.
func (c *Client) NewWriter(each func(Written) error) *Writer {
	if each == nil {
		each = func(w Written) error { return w.Err }
	}
	name := sha256.Sum256([]byte(c.opts.NewKey()))
	return &Writer{c: c, each: each, name: hex.EncodeToString(name[:16]) + "-", guarded: make(map[string]bool)}
}

// Write adds an operation, which is durable after the next Flush at the latest. It may flush those before; after an error of that the
// operation is not added. The caller keeps the value.
func (w *Writer) Write(ctx context.Context, op BatchOp) error {
	if len(op.Value) > MaxWriterValueBytes { // it would end every stream, and so hold up all that follows
		return fmt.Errorf("client: a Writer takes values of up to %d MiB, and that of %q has %d bytes", MaxWriterValueBytes>>20, op.Key, len(op.Value))
	}
	if len(w.keys) == writerOps || w.body.Len()+len(op.Value) > writerBytes || w.guarded[op.Key] {
		if err := w.Flush(ctx); err != nil {
			return err
		}
	}
	wire := op.wire()
	wire.Idempotency = w.name + strconv.FormatUint(w.sent+uint64(len(w.keys)), 36)
	if err := json.NewEncoder(&w.body).Encode(&wire); err != nil {
		return err
	}
	if w.keys = append(w.keys, op.Key); op.Op != OpPut || op.If != (Condition{}) {
		w.guarded[op.Key] = true
	}
	return nil
}

// Flush returns once every operation is durable or refused. After an *OutcomeUnknownError some may be applied: they all stay in the
// Writer, and another Flush applies none of them twice.
func (w *Writer) Flush(ctx context.Context) error {
	if len(w.keys) == 0 {
		return nil
	}
	var outcomes []Written
	_, err := w.c.do(ctx, &call{method: http.MethodPost, target: streamPath, body: w.body.Bytes(), change: true,
		header: map[string]string{"Content-Type": mediaNDJSON},
		check: func(a *answer) (err error) {
			w.unknown = true
			outcomes, err = w.outcomes(a)
			return err
		}})
	if err != nil {
		if errors.As(err, new(*OutcomeUnknownError)) {
			w.unknown = true
		} else if w.unknown {
			err = &OutcomeUnknownError{Err: err}
		}
		return err
	}
	w.sent, w.unknown = w.sent+uint64(len(w.keys)), false
	w.body, w.keys = bytes.Buffer{}, w.keys[:0] // net/http may still read the old body
	clear(w.guarded)
	for _, o := range outcomes {
		err = cmp.Or(err, w.each(o))
	}
	return err
}

// outcomes reads an answer that has the last word on every operation.
func (w *Writer) outcomes(a *answer) ([]Written, error) {
	out := make([]Written, 0, len(w.keys))
	for text := range bytes.Lines(a.body) {
		if len(out) == len(w.keys) {
			break // a node that shuts down may say so behind the last one
		}
		var line struct {
			wireReceipt
			wireFailure
		}
		err := json.Unmarshal(text, &line)
		one := Written{Key: w.keys[len(out)]}
		switch {
		case err != nil:
			err = &ProtocolError{Path: streamPath, Problem: "a line cannot be read: " + err.Error()}
		case line.Status >= http.StatusInternalServerError || line.Resume != nil:
			err = line.failure(a.endpoint, a.header)
		case line.Status != 0:
			one.Err = line.failure(a.endpoint, a.header)
		default:
			one.Receipt, err = line.receipt(streamPath)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, one)
	}
	if len(out) < len(w.keys) {
		return nil, &ProtocolError{Path: streamPath, Problem: fmt.Sprintf("%d of %d operations are answered", len(out), len(w.keys))}
	}
	return out, nil
}
