package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
)

// A Writer flushes when it holds this many operations or bytes.
const (
	writerOps   = 4096
	writerBytes = 4 << 20
)

const streamPath = "/v1/stream"

// A writeBuffer holds the pending operations of a Writer, and sends them as streams. It is not safe
// for concurrent use.
type writeBuffer struct {
	c          *Client
	name       string // prefix of the idempotency keys
	sent       uint64 // number of operations that have an outcome
	maxRequest int    // limits the bytes of a request with several operations; lowered by a 413

	body bytes.Buffer // one line per operation
	keys []string
	// guarded holds the keys of pending operations that may be rejected. A failover can lose a
	// rejection, so a retried operation must not see a later operation on its key.
	guarded map[string]bool
	// With verifier keys: the pending operations, and the ledger size that the client knew before
	// it first sent each.
	requested []requestedOp
	known     []pendingWrite

	unknown int          // number of leading operations that a failed request may have applied
	first   firstAttempt // of those operations
}

func newWriteBuffer(c *Client) *writeBuffer {
	name := sha256.Sum256([]byte(c.opts.NewKey()))
	return &writeBuffer{c: c, name: hex.EncodeToString(name[:16]) + "-", maxRequest: math.MaxInt, guarded: make(map[string]bool)}
}

// canAdd reports whether op can be sent together with the pending operations.
func (b *writeBuffer) canAdd(op *BatchOp) bool {
	// A request is checked only as a whole, so op must not join operations from before the first verifier key.
	if len(b.requested) != len(b.keys) && b.c.verifiesReads() {
		return false
	}
	return len(b.keys) < writerOps && b.body.Len()+len(op.Value) <= writerBytes && !b.guarded[op.Key]
}

func (b *writeBuffer) add(op *BatchOp) error {
	wire := op.toWire()
	wire.Idempotency = b.idempotencyKey(len(b.keys))
	if err := json.NewEncoder(&b.body).Encode(&wire); err != nil {
		return err
	}
	if b.c.verifiesReads() {
		b.requested = append(b.requested, newRequestedOp(op))
	}
	b.keys = append(b.keys, op.Key)
	if op.Op != OpPut || op.If != (Condition{}) {
		b.guarded[op.Key] = true
	}
	return nil
}

// idempotencyKey returns the idempotency key of pending operation i.
func (b *writeBuffer) idempotencyKey(i int) string {
	return b.name + strconv.FormatUint(b.sent+uint64(i), 36)
}

// sendAll sends the operations in order, and returns the outcomes of those that it has removed.
// After an error, the others remain pending.
func (b *writeBuffer) sendAll(ctx context.Context, unlessErased bool) (all []Written, _ error) {
	if len(b.requested) > 0 && b.c.provesWrite(false) {
		if err := b.c.clearFirstEndpoint(ctx); err != nil {
			return nil, b.withEarlierAttempts(err)
		}
	}

	for known := b.c.own.beginWrite("", false); len(b.known) < len(b.requested); {
		b.known = append(b.known, known)
	}
	for len(b.keys) > 0 {
		n, size := b.nextRequest()
		outcomes, err := b.send(ctx, n, size, unlessErased)
		rejection, isResponse := errors.AsType[*Error](err)
		isTooLarge := isResponse && rejection.Status == http.StatusRequestEntityTooLarge
		unknown, isUnknown := errors.AsType[*OutcomeUnknownError](err)
		switch {
		case isTooLarge && n > 1:
			b.maxRequest = size / 2
			continue
		case isTooLarge, isUnknown && unknown.isForgotten:
			// No later flush could send these operations, so they must not block the others.
			for _, key := range b.keys[:n] {
				outcomes = append(outcomes, Written{Key: key, Err: err})
			}
		case err != nil:
			return all, err
		}

		b.remove(n, size)
		all = append(all, outcomes...)
	}
	clear(b.guarded)
	return all, nil
}

// nextRequest returns the number and size of the leading operations that fit one request. A resend has
// no operation that was never sent, because the node would reject it for the age of the others.
func (b *writeBuffer) nextRequest() (n, size int) {
	for line := range bytes.Lines(b.body.Bytes()) {
		if n > 0 && (size+len(line) > b.maxRequest || n == b.unknown) {
			break
		}
		n, size = n+1, size+len(line)
	}
	return n, size
}

// remove removes the first n operations, which have size bytes.
func (b *writeBuffer) remove(n, size int) {
	// Operations that were added before the client had verifier keys are not in requested.
	verified := max(0, n-(len(b.keys)-len(b.requested)))
	b.requested, b.known = b.requested[verified:], b.known[verified:]
	b.keys, b.sent, b.unknown = b.keys[n:], b.sent+uint64(n), max(0, b.unknown-n)
	// net/http may still be reading the removed bytes, so they are not reused.
	b.body = *bytes.NewBuffer(b.body.Bytes()[size:])
	if len(b.keys) == 0 {
		b.body = bytes.Buffer{}
	}
}

// send sends the first n operations, which have size bytes, as one stream.
func (b *writeBuffer) send(ctx context.Context, n, size int, unlessErased bool) (outcomes []Written, err error) {
	header := map[string]string{"Content-Type": mediaNDJSON, inheritHeader: "1", replayedHeader: "1"}
	if unlessErased {
		header["X-Scribe-Unless-Erased"] = "1"
	}
	if b.unknown == 0 {
		b.first = b.c.newFirstAttempt(ctx, true)
	}
	prove := b.c.provesWrite(false)
	hasSubject := slices.ContainsFunc(b.requested, func(op requestedOp) bool { return op.subject != "" })
	r := &call{method: http.MethodPost, target: streamPath, body: b.body.Bytes()[:size], change: true,
		header: header, first: b.first, hasGeneratedKeys: true, isResend: b.unknown > 0, countsRejections: true, isProven: prove || hasSubject}
	r.check = func(a *response) (err error) {
		outcomes, err = parseOutcomes(a, b.keys[:n])
		a.isPartlyApplied = err != nil && !rejectsWholeStream(a, n)
		return err
	}

	a, err := b.c.do(ctx, r)
	mayBeApplied := err == nil || errors.As(err, new(*OutcomeUnknownError))
	if err == nil {
		err = b.checkOutcomes(ctx, outcomes, prove)
	} else if b.c.verifiesReads() && isAboutKey(err) { // Only an operation has a key.
		mayBeApplied = true
		err = proofRequestError("sending the operations", err)
	}

	if err == nil {
		markUnknown(outcomes, a.isRepeat || b.unknown > 0)
		return outcomes, nil
	}

	if mayBeApplied {
		b.unknown = max(b.unknown, n)
	}
	return nil, b.withEarlierAttempts(err)
}

// withEarlierAttempts returns the error of a flush as an unknown outcome if a request may have applied
// pending operations.
func (b *writeBuffer) withEarlierAttempts(err error) error {
	if b.unknown > 0 && !errors.As(err, new(*OutcomeUnknownError)) {
		return &OutcomeUnknownError{Err: err}
	}
	return err
}

// markUnknown wraps the errors of the operations that may have been applied despite their result line.
func markUnknown(outcomes []Written, earlierMayBeApplied bool) {
	for i := range outcomes {
		o := &outcomes[i]
		if o.Err == nil || errors.As(o.Err, new(*OutcomeUnknownError)) {
			continue
		}

		facts := factsOf(o.Err)
		facts.hasGeneratedKey = true
		facts.earlierMayBeApplied = earlierMayBeApplied
		if outcome := decideAttempt(facts).outcome; outcome != outcomeNotApplied {
			o.Err = &OutcomeUnknownError{Err: o.Err, isForgotten: outcome == outcomeForgotten}
		}
	}
}

// parseOutcomes parses a response that must contain the final outcome for each of keys.
func parseOutcomes(a *response, keys []string) ([]Written, error) {
	out := make([]Written, 0, len(keys))
	for text := range bytes.Lines(a.body) {
		if len(out) == len(keys) {
			break // A node that is shutting down may append a final line.
		}
		var line struct {
			wireReceipt
			wireFailure
		}
		err := json.Unmarshal(text, &line)
		one := Written{Key: keys[len(out)]}
		switch {
		case err != nil:
			err = &ProtocolError{Path: streamPath, Problem: "invalid line: " + err.Error()}
		case (line.Status >= http.StatusInternalServerError && !line.Forgotten) || line.Resume != nil:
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
	if len(out) < len(keys) {
		return nil, &ProtocolError{Path: streamPath, Problem: fmt.Sprintf("response covers %d of %d operations", len(out), len(keys))}
	}
	return out, nil
}

// rejectsWholeStream reports whether a response shows that none of its n operations was applied.
func rejectsWholeStream(a *response, n int) bool {
	for text := range bytes.Lines(a.body) {
		var line wireFailure
		if json.Unmarshal(text, &line) != nil || line.Status == 0 {
			return false
		}
		if !line.toError(a.endpoint, a.header).isEvidence() {
			return false
		}

		n--
		isLast := n == 0 || line.Resume != nil // The node has not attempted the operations after its last line.
		if isLast {
			return true
		}
	}
	return false
}
