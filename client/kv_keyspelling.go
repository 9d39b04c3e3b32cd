package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/server/listwire"
)

// listedHeaderBytes is an upper bound for the part of a listed write that is not its body.
const listedHeaderBytes = 256

// Spaces and tabs around an idempotency key are not part of it. The ledger compares keys as bytes, and
// only HTTP/1.1 removes that white space, so the client trims a key before any request, commitment or
// table has it.
//
// Another program, or an older client over HTTP/2, may have applied the write under the untrimmed key.
// A retry under the trimmed key would apply it again, so the client first looks up the untrimmed one.
// docs/reference/retries.md#white-space has the rule, and sdk/testdata/idempotency_keys.json its cases.

const maxIdempotencyKeyBytes = 64

// trimKey returns an idempotency key without the white space around it. It leaves a blank key for
// checkSendable to reject, because an empty key would send the write without one.
func trimKey(key string) string { return cmp.Or(inHeader(key), key) }

// canBeStoredUntrimmed reports whether key has white space around it, and the ledger would accept it so.
func canBeStoredUntrimmed(key string) bool {
	return key != trimKey(key) && len(key) <= maxIdempotencyKeyBytes
}

// beginKeyedCall is beginWriteCall for the caller's idempotency key, or for a generated one if given is
// empty. After an error, the call has ended.
func (c *Client) beginKeyedCall(ctx context.Context, given string) (*writeCall, error) {
	w := c.beginWriteCall(ctx, c.keyOr(given), given == "")
	if !canBeStoredUntrimmed(given) {
		return w, nil
	}
	_, err := c.lookUpOutcome(ctx, given)
	switch {
	case err == nil:
		w.key, w.isUntrimmed = given, true
	case IsCode(err, CodeIdempotencyKeyNotFound):
		// No write has the untrimmed key.
	default:
		w.key = given // A retry with the key of an unknown outcome must repeat the lookup.
		return nil, w.end(fmt.Errorf("client: looking up the idempotency key %q: %w", given, err))
	}
	return w, nil
}

// replayUntrimmed sends r, whose untrimmed idempotency key the ledger remembers, as a list of one write.
// A header could lose the white space on its way.
func (c *Client) replayUntrimmed(ctx context.Context, r *call, key string, hasChecks bool) writeResult {
	fitsInList := len(key)+len(r.body)+2*listedHeaderBytes <= listwire.MaxWritesBytes
	if hasChecks || !fitsInList || r.upload != nil || r.position != "" {
		return writeResult{err: c.untrimmedKeyError(r.key)}
	}
	if err := r.checkSendable(ctx); err != nil {
		return writeResult{err: err}
	}
	results, err := c.sendWriteList(ctx, []*sharedWrite{{ctx: ctx, call: r, key: key}})
	if errors.As(err, new(*OutcomeUnknownError)) {
		return writeResult{err: r.outcomeUnknown(withoutIdempotencyKey(err))}
	}
	if err != nil {
		return writeResult{err: err}
	}
	result := results[0]
	hasReceipt := result.isFinal || !result.receipt.Time.IsZero()
	if result.err == nil && !hasReceipt {
		result.err = r.outcomeUnknown(cmp.Or(ctx.Err(), error(&ProtocolError{Path: streamPath, Problem: "invalid receipt"})))
	}
	return result
}

// untrimmedKeyError is the error of a write that cannot be compared with the one under its untrimmed key.
func (c *Client) untrimmedKeyError(key string) error {
	return &Error{
		Endpoint: cmp.Or(c.opts.Name, c.endpoints[c.preferred.Load()]),
		Status:   http.StatusUnprocessableEntity,
		Code:     CodeIdempotencyMismatch,
		Detail: fmt.Sprintf("a write was applied under the idempotency key %q with its white space, so this "+
			"request was not sent; look up the outcome of that key", key),
		isFromLedger: true, // Its lookup has found that write.
	}
}
