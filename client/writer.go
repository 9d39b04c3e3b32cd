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

// A Writer flushes when it holds this many operations or bytes.
const (
	writerOps   = 4096
	writerBytes = 4 << 20
)

// MaxWriterValueBytes is the largest value that a Writer accepts. Encoded in base64 with its key,
// it fits the 64 MiB limit of a stream operation.
const MaxWriterValueBytes = 47 << 20

const streamPath = "/v1/stream"

// Written is the outcome of one operation of a Writer.
type Written struct {
	Key     string
	Receipt Receipt
	Err     error // an *Error if the ledger rejected the operation and appended nothing
}

// A Writer writes many operations in few requests. Each operation succeeds or fails independently,
// and successful ones are durable and applied in order.
//
// Every operation has an idempotency key. After a lost connection or leader, operations with an
// unknown outcome are resent and applied once, provided that the ledger still remembers their
// idempotency keys: see [GeneratedKeyRetention]. A Writer is not safe for concurrent use.
// With Options.Verifiers, its receipts and rejections are checked like those of Put without Prove.
type Writer struct {
	// UnlessErased rejects a put with CodeSubjectErased if it names a subject that was ever erased,
	// even while the put is in flight. An older server ignores it. Set it before the first Write.
	UnlessErased bool

	c    *Client
	each func(Written) error
	name string // prefix of its idempotency keys
	sent uint64 // number of operations already flushed

	body bytes.Buffer
	keys []string // keys of the pending operations
	// guarded holds the keys of pending operations that may be rejected. The ledger does not
	// remember rejections, so a retried operation must not see a later operation on its key.
	guarded map[string]bool
	// With verifier keys: the pending operations, and the ledger size that the client knew before
	// it first sent each.
	requested []requestedOp
	known     []uint64
	unknown   bool // a failed Flush may have applied some pending operations
}

// NewWriter returns a Writer. The callback, each, receives the outcome of every operation, in
// order, during Write and Flush. Those methods return the callback's first error. If the callback
// is nil, they return the first rejection.
func (c *Client) NewWriter(each func(Written) error) *Writer {
	if each == nil {
		each = func(w Written) error { return w.Err }
	}
	name := sha256.Sum256([]byte(c.opts.NewKey()))
	return &Writer{c: c, each: each, name: hex.EncodeToString(name[:16]) + "-", guarded: make(map[string]bool)}
}

// Write adds an operation, which is durable after the next Flush at the latest. It may first flush
// earlier operations; if that fails, op is not added. Write does not retain op.Value.
func (w *Writer) Write(ctx context.Context, op BatchOp) error {
	if len(op.Value) > MaxWriterValueBytes { // It would fail every stream and block all later operations.
		return fmt.Errorf("client: a Writer accepts values of up to %d MiB, but the value of %q has %d bytes", MaxWriterValueBytes>>20, op.Key, len(op.Value))
	}
	if err := checkSubject(op.Subject); err != nil {
		return err
	}
	if len(w.keys) == writerOps || w.body.Len()+len(op.Value) > writerBytes || w.guarded[op.Key] {
		if err := w.Flush(ctx); err != nil {
			return err
		}
	}
	wire := op.toWire()
	wire.Idempotency = w.idempotencyKey(len(w.keys))
	if err := json.NewEncoder(&w.body).Encode(&wire); err != nil {
		return err
	}
	if w.c.verifiesReads() {
		w.requested = append(w.requested, newRequestedOp(&op))
	}
	if w.keys = append(w.keys, op.Key); op.Op != OpPut || op.If != (Condition{}) {
		w.guarded[op.Key] = true
	}
	return nil
}

// idempotencyKey returns the idempotency key of pending operation i.
func (w *Writer) idempotencyKey(i int) string {
	return w.name + strconv.FormatUint(w.sent+uint64(i), 36)
}

// Flush returns once every operation is durable or rejected. After an *OutcomeUnknownError, some
// operations may have been applied. All operations stay in the Writer, and calling Flush again does
// not apply any of them twice.
func (w *Writer) Flush(ctx context.Context) error {
	if len(w.keys) == 0 {
		return nil
	}
	for known := w.c.own.knownSize(); len(w.known) < len(w.requested); {
		w.known = append(w.known, known)
	}
	header := map[string]string{"Content-Type": mediaNDJSON, inheritHeader: "1"}
	if w.UnlessErased {
		header["X-Scribe-Unless-Erased"] = "1"
	}
	var outcomes []Written
	_, err := w.c.do(ctx, &call{method: http.MethodPost, target: streamPath, body: w.body.Bytes(), change: true,
		header: header, hasGeneratedKeys: true,
		check: func(a *response) (err error) {
			w.unknown = true
			outcomes, err = w.parseOutcomes(a)
			return err
		}})
	if err == nil {
		err = w.checkOutcomes(ctx, outcomes)
	} else if w.c.verifiesReads() && isAboutKey(err) { // Only an operation has a key.
		w.unknown = true
		err = proofRequestError("sending the operations", err)
	}
	if err != nil {
		if errors.As(err, new(*OutcomeUnknownError)) {
			w.unknown = true
		} else if w.unknown {
			err = &OutcomeUnknownError{Err: err}
		}
		return err
	}
	w.sent, w.unknown = w.sent+uint64(len(w.keys)), false
	w.body, w.keys = bytes.Buffer{}, w.keys[:0] // net/http may still be reading the old body.
	w.requested, w.known = w.requested[:0], w.known[:0]
	clear(w.guarded)
	for _, o := range outcomes {
		err = cmp.Or(err, w.each(o))
	}
	return err
}

// checkOutcomes checks every receipt and proves every rejection, if the client had verifier keys
// when the operations were added.
func (w *Writer) checkOutcomes(ctx context.Context, outcomes []Written) error {
	if len(w.requested) != len(outcomes) {
		return nil
	}
	var appended []appendedOp
	for i := range outcomes {
		if outcomes[i].Err == nil {
			w.requested[i].isInherited = w.requested[i].canInherit && outcomes[i].Receipt.Encrypted
			appended = append(appended, appendedOp{&w.requested[i], outcomes[i].Receipt.Seq})
		}
	}
	if err := w.c.writes.readBack(ctx, appended); err != nil {
		return proofRequestError("proving the operations", err)
	}
	for i := range outcomes {
		o, ops := &outcomes[i], w.requested[i:i+1]
		if rejection := o.Err; rejection != nil {
			if o.Err = w.c.writes.checkRejection(ctx, rejection, ops, w.known[i]); o.Err != rejection {
				return o.Err
			}
			continue
		}
		pending := pendingWrite{idempotencyKey: w.idempotencyKey(i), known: w.known[i]}
		if err := w.c.writes.checkReceipt(ctx, pending, &ops[0], &o.Receipt); err != nil {
			return err
		}
		w.c.own.recordWrite(ops, o.Receipt.Seq, o.Receipt.Time)
	}
	return nil
}

// parseOutcomes parses a response that must contain the final outcome of every operation.
func (w *Writer) parseOutcomes(a *response) ([]Written, error) {
	out := make([]Written, 0, len(w.keys))
	for text := range bytes.Lines(a.body) {
		if len(out) == len(w.keys) {
			break // A node that is shutting down may append a final line.
		}
		var line struct {
			wireReceipt
			wireFailure
		}
		err := json.Unmarshal(text, &line)
		one := Written{Key: w.keys[len(out)]}
		switch {
		case err != nil:
			err = &ProtocolError{Path: streamPath, Problem: "invalid line: " + err.Error()}
		case line.Status >= http.StatusInternalServerError || line.Resume != nil:
			err = line.toError(a.endpoint, a.header)
		case line.Status != 0:
			one.Err = line.toError(a.endpoint, a.header)
		default:
			one.Receipt, err = line.toReceipt(streamPath)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, one)
	}
	if len(out) < len(w.keys) {
		return nil, &ProtocolError{Path: streamPath, Problem: fmt.Sprintf("response covers %d of %d operations", len(out), len(w.keys))}
	}
	return out, nil
}
