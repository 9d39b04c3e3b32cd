package client

import (
	"context"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
)

// GeneratedKeyRetention is the minimum time for which a client asks the ledger to remember an
// idempotency key that the client has generated. It asks for longer if its retries can take longer.
// A key that the caller supplies is remembered for the ledger's idempotency.retention.
const GeneratedKeyRetention = 10 * time.Minute

// replayedHeader marks the response to a replayed write. A stream or a list of writes sends it to ask
// for a mark on each such result.
const replayedHeader = "X-Scribe-Replayed"

// An Outcome describes the entries that a write has appended.
type Outcome struct {
	FirstSeq, LastSeq uint64
	Count             uint64
	Time              time.Time
	LeafHash          merkle.Hash // of the first entry
	Balances          Balances    // one per add
}

// Outcome looks up the write that this principal made with an idempotency key. The lookup is
// linearizable. It is not verified, because no proof covers idempotency keys.
//
// An *Error with CodeIdempotencyKeyNotFound means that the write was rejected, has not been applied
// yet, or that its key has expired. A request that is still in flight may yet be applied, so repeat
// the write only with the same idempotency key.
//
// As in a write, spaces and tabs around the key are ignored, unless the ledger remembers it with them.
func (c *Client) Outcome(ctx context.Context, idempotencyKey string) (Outcome, error) {
	if canBeStoredUntrimmed(idempotencyKey) {
		o, err := c.lookUpOutcome(ctx, idempotencyKey)
		if !IsCode(err, CodeIdempotencyKeyNotFound) {
			return o, err
		}
	}
	return c.lookUpOutcome(ctx, trimKey(idempotencyKey))
}

// lookUpOutcome is Outcome for exactly this spelling of a key.
func (c *Client) lookUpOutcome(ctx context.Context, idempotencyKey string) (Outcome, error) {
	var w struct {
		FirstSeq *uint64  `json:"first_seq"`
		Count    uint64   `json:"count"`
		Balances []string `json:"balances"`
		wireReceipt
	}
	r := &call{method: http.MethodGet, target: keyPath("/v1/idempotency/", idempotencyKey)}
	if err := c.doJSON(ctx, r, &w); err != nil {
		return Outcome{}, err
	}
	balances, ok := joinBalances(w.Balances)
	w.Seq = w.FirstSeq
	if w.Count == 0 || !ok {
		w.Seq = nil
	}
	first, err := w.toReceipt(r.target)
	if err != nil {
		return Outcome{}, err
	}
	return Outcome{FirstSeq: first.Seq, LastSeq: first.Seq + w.Count - 1, Count: w.Count, Time: first.Time, LeafHash: first.LeafHash,
		Balances: balances}, nil
}
