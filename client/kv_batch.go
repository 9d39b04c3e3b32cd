package client

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

const batchPath = "/v1/batch"

// A BatchOp is one operation of a batch. Its Op is OpPut, OpDelete or OpAdd, or OpCheck as returned
// by CheckKey, CheckRange and CheckPrefix.
type BatchOp struct {
	Op          Op
	Key         string
	Value       []byte
	ContentType string
	If          Condition // evaluated against the state before the batch
	Subject     string    // of a put; as in PutOptions
	NoSubject   bool      // likewise
	// Amount is that of an add, and Min and Max are its optional bounds; see [Client.Add]. An add
	// sees the earlier operations of its batch.
	Amount, Min, Max *big.Int
}

// A BatchReceipt describes the entries that a batch appended: Count entries starting at FirstSeq,
// in the order of the writes. For a batch with only checks, Count is 0, FirstSeq is the
// ledger size at which they held, and LastSeq and Time are zero.
type BatchReceipt struct {
	FirstSeq uint64
	LastSeq  uint64
	Count    uint64
	Time     time.Time
	Proven   Proven   // as in Receipt
	Repeated bool     // as in Receipt
	Replayed bool     // as in Receipt
	Balances Balances // one per add
	// Committed is set if a proven batch has adds, and their records commit to this request
	// and its idempotency key. Otherwise the proof could be that of another, equal payment. Records
	// from before feature level 7 have no commitment, nor do those of a client that does not ask for
	// one. Such a receipt is Repeated.
	Committed bool
}

type wireOp struct {
	Op          Op              `json:"op"`
	Key         *string         `json:"key,omitempty"`
	KeyB64      *string         `json:"key_b64,omitempty"`
	Start       *string         `json:"start,omitempty"`
	StartB64    *string         `json:"start_b64,omitempty"`
	End         *string         `json:"end,omitempty"`
	EndB64      *string         `json:"end_b64,omitempty"`
	Value       *string         `json:"value,omitempty"`
	ValueB64    *string         `json:"value_b64,omitempty"`
	Amount      string          `json:"amount,omitempty"`
	Min         string          `json:"min,omitempty"`
	Max         string          `json:"max,omitempty"`
	ContentType string          `json:"content_type,omitempty"`
	Subject     string          `json:"subject,omitempty"`
	NoSubject   bool            `json:"no_subject,omitempty"`
	IfMatch     json.RawMessage `json:"if_match,omitempty"`
	IfNoneMatch string          `json:"if_none_match,omitempty"`
	IfUnchanged *uint64         `json:"if_unchanged_since,omitempty"`
	Idempotency string          `json:"idempotency_key,omitempty"` // streams only
}

// A byteForm encodes a key or value as either text or base64.
type byteForm func(string) (text, b64 *string)

func (o *BatchOp) toWire() wireOp { return o.toWireAs(shorterForm) }

func (o *BatchOp) toWireAs(form byteForm) (w wireOp) {
	w.Op, w.Subject, w.NoSubject = o.Op, o.Subject, o.NoSubject
	w.ContentType = integer.WithoutCommitment(o.ContentType)
	if o.Op == OpCheck && o.If.isRange {
		w.Start, w.StartB64 = splitBytes(o.Key)
		w.End, w.EndB64 = splitBytes(o.If.end)
	} else {
		w.Key, w.KeyB64 = form(o.Key)
	}
	if o.Op == OpPut {
		w.Value, w.ValueB64 = form(string(o.Value))
	}
	w.Amount, w.Min, w.Max = decimalOrEmpty(o.Amount), decimalOrEmpty(o.Min), decimalOrEmpty(o.Max)
	switch o.If.kind {
	case ifSeq:
		w.IfMatch = strconv.AppendUint(nil, o.If.seq, 10)
		if o.If.isErased {
			w.IfMatch = json.RawMessage(o.If.erasedTag())
		}
	case ifUnchanged:
		w.IfUnchanged = &o.If.seq
	case ifAbsent:
		w.IfNoneMatch = "*"
	case ifExists:
		w.IfMatch = json.RawMessage(`"*"`)
	}
	return w
}

// shorterForm is like splitBytes, but also uses base64 for text that JSON escaping would make
// longer. A NUL byte, for example, takes six bytes in JSON.
func shorterForm(s string) (text, b64 *string) {
	const slack = 32 // keeps short text readable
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

// Batch appends all operations atomically. If idempotencyKey is empty, a random one is used. Errors
// are as for Put, and Error.OpIndex identifies the operation that failed. The server accepts
// requests of up to 64 MiB; encoding can make keys and values up to a third longer.
//
// With Options.Verifiers, it proves that the ledger has appended the operations, and that the balance
// of each add is the key's preceding version plus the amount. If the proof fails, the outcome is unknown.
func (c *Client) Batch(ctx context.Context, ops []BatchOp, idempotencyKey string) (BatchReceipt, error) {
	return c.callBatch(ctx, ops, idempotencyKey, "", c.provesWrite(false))
}

// BatchProven is like Batch, but requires Options.Verifiers, and proves the batch even with
// Options.UnprovenWrites.
func (c *Client) BatchProven(ctx context.Context, ops []BatchOp, idempotencyKey string) (BatchReceipt, error) {
	return c.BatchProvenAfter(ctx, "", ops, idempotencyKey)
}

// BatchProvenAfter is like BatchProven for a batch that depends on a read, whose [Values.Position] it takes.
// It fails with CodeHistoryChanged if a restore or a failover has lost that state, because the seqs in
// the conditions may then belong to other entries. An empty position requires nothing.
func (c *Client) BatchProvenAfter(ctx context.Context, position string, ops []BatchOp, idempotencyKey string) (BatchReceipt, error) {
	if !c.verifiesReads() {
		return BatchReceipt{}, errors.New("client: BatchProven requires Options.Verifiers")
	}
	return c.callBatch(ctx, ops, idempotencyKey, position, true)
}

func (c *Client) callBatch(ctx context.Context, ops []BatchOp, idempotencyKey, position string, prove bool) (BatchReceipt, error) {
	attempts, err := c.beginKeyedCall(ctx, idempotencyKey)
	if err != nil {
		return BatchReceipt{}, err
	}
	attempts.position = position
	out, err := c.writes.writeBatch(ctx, attempts, ops, prove)
	return out, attempts.end(attempts.settleMismatch(err))
}

// writeBatch sends a batch. A client with verifier keys checks the response.
func (wc *writeChecker) writeBatch(ctx context.Context, attempts *writeCall, ops []BatchOp, prove bool) (out BatchReceipt, err error) {
	if !wc.checkpoints.verifiesReads() {
		out, _, err = attempts.sendBatchInAnyForm(ctx, ops, proveNothing)
		return out, err
	}
	if prove {
		if err := wc.via.d.clearFirstEndpoint(ctx); err != nil {
			return BatchReceipt{}, err
		}
	}

	w := wc.own.beginWrite(attempts.key, !attempts.isGenerated)
	out, err = wc.writePendingBatch(ctx, attempts, w, ops, prove)

	isReplayed := out.Replayed // A repeat is always one.
	err = wc.repeatUntilProven(ctx, attempts.key, err, func() (err error) {
		out, err = wc.writePendingBatch(ctx, attempts, w, ops, prove)
		return err
	})
	if err != nil {
		return BatchReceipt{}, err
	}

	out.Replayed = isReplayed
	return out, nil
}

// writePendingBatch sends and checks a batch that may have been sent before. It does not wait for a missing proof.
func (wc *writeChecker) writePendingBatch(
	ctx context.Context, attempts *writeCall, w pendingWrite, ops []BatchOp, prove bool,
) (out BatchReceipt, _ error) {
	requested := newRequestedBatch(ops)
	mode := wc.modeFor(ctx, requested, prove)
	var proofs *writeProofs
	if err := wc.sendChecked(ctx, w, requested, true, func() (err error) {
		out, proofs, err = attempts.sendBatchInAnyForm(ctx, ops, mode)
		return err
	}); err != nil {
		return BatchReceipt{}, err
	}
	return wc.acceptBatch(ctx, w, requested, out, proofs, prove)
}

// acceptBatch checks the receipt of a batch, and returns it with what was proven. After an error, only
// Replayed is valid.
func (wc *writeChecker) acceptBatch(
	ctx context.Context, w pendingWrite, requested []requestedOp, out BatchReceipt, proofs *writeProofs, prove bool,
) (_ BatchReceipt, err error) {
	if out.Count == 0 {
		if err := wc.confirmChecks(ctx, w, requested, &out, prove); err != nil {
			return BatchReceipt{}, err
		}
		return out, nil
	}
	if err := acceptBalances(requested, out.Balances); err != nil {
		return BatchReceipt{}, wc.own.unknownOutcome(w, err)
	}
	if out.Repeated, err = wc.checkNew(ctx, w, requested, out.FirstSeq); err == nil {
		wasKnown := out.Repeated
		if err = wc.proveBatch(ctx, w, requested, &out, proofs, prove); err != nil {
			wc.own.forgetReceipt(out.FirstSeq, wasKnown)
		}
	}
	if err != nil {
		err = proofRequestError("proving the batch", err)
		if prove {
			err = markUnproven(err)
		}
		return BatchReceipt{Replayed: out.Replayed}, wc.own.unknownOutcome(w, err)
	}
	wc.own.recordWrite(withoutChecks(requested), out.FirstSeq, out.Time)
	return out, nil
}

// acceptCommitted is acceptBatch for entries that the node has composed under a new idempotency key, so each
// add must commit to that key.
func (wc *writeChecker) acceptCommitted(
	ctx context.Context, w pendingWrite, requested []requestedOp, out BatchReceipt, proofs *writeProofs,
) (BatchReceipt, error) {
	out, err := wc.acceptBatch(ctx, w, requested, out, proofs, true)
	if err != nil {
		return BatchReceipt{}, err
	}
	if out.Repeated {
		return BatchReceipt{}, invalidProof("record", "the adds of entry %d do not commit to the request", out.FirstSeq)
	}
	return out, nil
}

// sendBatchInAnyForm sends ops, and asks for the proofs of mode.
func (w *writeCall) sendBatchInAnyForm(ctx context.Context, ops []BatchOp, mode proofMode) (BatchReceipt, *writeProofs, error) {
	receipt, proofs, err := w.sendBatch(ctx, ops, mode, shorterForm)
	if !IsCode(err, CodeIdempotencyMismatch) || !slices.ContainsFunc(ops, isShortened) {
		return receipt, proofs, err
	}
	// A batch from before feature level 8 is identified by its encoding. An older version of this
	// package, which never encoded valid text as base64, may have sent the same batch.
	receipt, proofs, again := w.sendBatch(ctx, ops, mode, splitBytes)
	if e, ok := errors.AsType[*Error](again); ok && e.Status == http.StatusRequestEntityTooLarge {
		return receipt, proofs, err
	}
	return receipt, proofs, again
}

// isShortened reports whether shorterForm encodes valid text of o as base64.
func isShortened(o BatchOp) bool {
	w := o.toWire()
	return (w.KeyB64 != nil && utf8.ValidString(o.Key)) || (w.ValueB64 != nil && utf8.Valid(o.Value))
}

func (w *writeCall) sendBatch(ctx context.Context, ops []BatchOp, mode proofMode, form byteForm) (BatchReceipt, *writeProofs, error) {
	r, err := w.newBatchCall(ops, mode, form)
	if err != nil {
		return BatchReceipt{}, nil, err
	}
	w.hasChecks = countOps(ops, OpCheck) > 0
	return r.parseBatchResult(ops, w.send(ctx, r, "", len(ops) <= maxSharedOps && !w.hasChecks))
}

func (w *writeCall) newBatchCall(ops []BatchOp, mode proofMode, form byteForm) (call, error) {
	wire := make([]wireOp, len(ops))
	for i := range ops {
		if err := cmp.Or(checkSubject(ops[i].Subject), ops[i].checkAdd()); err != nil {
			return call{}, fmt.Errorf("%w (operation %d)", err, i)
		}
		wire[i] = ops[i].toWireAs(form)
	}
	body, err := json.Marshal(struct {
		Ops []wireOp `json:"ops"`
	}{wire})
	if err != nil {
		return call{}, err
	}
	r := call{method: http.MethodPost, target: batchPath, body: body, limit: maxProofPageBytes, key: w.key,
		proofs: mode, header: w.c.addCommitHeader(map[string]string{"Content-Type": "application/json", inheritHeader: "1"})}
	r.position = w.position
	r.isProven = mode > proveEncrypted || slices.ContainsFunc(ops, func(op BatchOp) bool { return op.Subject != "" })
	if w.isTransaction {
		r.header["X-Scribe-Rerun"] = "1" // A list drops it, but a transaction that has read is not listed.
	}
	return r, nil
}

// parseBatchResult returns the receipt or the error of r, which has sent ops.
func (r *call) parseBatchResult(ops []BatchOp, result writeResult) (out BatchReceipt, proofs *writeProofs, _ error) {
	if result.err != nil {
		return out, proofs, result.err
	}
	var got struct {
		FirstSeq *uint64  `json:"first_seq"`
		Count    uint64   `json:"count"`
		Time     string   `json:"time"`
		TreeSize *uint64  `json:"tree_size"`
		Balances []string `json:"balances"`
	}
	err, writes := json.Unmarshal(result.document, &got), uint64(len(ops))-countOps(ops, OpCheck)
	if err == nil && writes == 0 && got.Count == 0 && got.TreeSize != nil {
		return BatchReceipt{FirstSeq: *got.TreeSize}, proofs, nil
	}
	balances, ok := joinBalances(got.Balances)
	if err != nil || got.FirstSeq == nil || got.Count != writes || writes == 0 || !ok || uint64(len(got.Balances)) != countOps(ops, OpAdd) {
		return out, proofs, r.outcomeUnknown(&ProtocolError{Path: batchPath, Problem: "receipt does not match the batch"})
	}
	at, err := parseTime(got.Time)
	if err != nil {
		return out, proofs, r.outcomeUnknown(&ProtocolError{Path: batchPath, Problem: "receipt has no time"})
	}
	out = BatchReceipt{FirstSeq: *got.FirstSeq, LastSeq: *got.FirstSeq + got.Count - 1, Count: got.Count, Time: at, Balances: balances,
		Replayed: result.receipt.Replayed}
	return out, result.proofs, nil
}
