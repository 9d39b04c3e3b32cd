package client

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
)

// listedHeaderBytes is an upper bound for the part of a listed batch that is not its body.
const listedHeaderBytes = 256

// A listedBatch is the batch of a transfer, under a generated idempotency key. It can be sent once in a
// list, and then alone. A client with verifier keys proves its receipt.
type listedBatch struct {
	ops      []BatchOp
	attempts *writeCall
	pending  pendingWrite
	request  call // for the list; see encodeListed

	// The list's result. A rejection in it is not proven yet.
	isAnswered bool
	receipt    BatchReceipt
	err        error
}

func (c *Client) newListedBatch(ctx context.Context, ops []BatchOp) *listedBatch {
	b := &listedBatch{ops: ops, attempts: c.beginWriteCall(ctx, c.keyOr(""), true)}
	b.attempts.isTransfer = true
	if c.verifiesReads() {
		b.pending = c.writes.own.beginWrite(b.attempts.key, false)
	}
	return b
}

// encodeListed prepares b for a list, and returns its size there.
func (b *listedBatch) encodeListed() int {
	if b.request.body == nil {
		b.request, _ = b.attempts.newBatchCall(b.ops, proveNothing, shorterForm) // The caller has validated the operations.
		b.request.countsRejections = true
	}
	return len(b.request.body) + listedHeaderBytes
}

// A listSize is the total size of some batches.
type listSize struct{ batches, ops, bytes int }

// add counts b, and reports whether the list and its proof are still within their limits. The first
// batch always fits, because it can be sent alone.
func (s *listSize) add(b *listedBatch) (fits bool) {
	s.batches++
	s.ops += len(b.ops)
	s.bytes += b.encodeListed()
	return s.batches == 1 || (s.batches <= listwire.MaxWrites && s.ops <= stateproof.MaxKeys && s.bytes <= listwire.MaxWritesBytes)
}

// sendList sends batches in one request, which the ledger applies in order. Each that is not answered
// afterwards must be sent alone. sendList checks no more receipts after an error that isFatal.
func (c *Client) sendList(ctx context.Context, batches []*listedBatch, isFatal func(error) bool) {
	if len(batches) < 2 || c.opts.NoSharing {
		return
	}
	mode := proveNothing
	if c.verifiesReads() {
		mode = c.writes.modeFor(ctx, newRequestedBatch(batches[0].ops), true)
	}
	writes := make([]*sharedWrite, len(batches))
	for i, b := range batches {
		b.encodeListed()
		b.attempts.prepare(ctx, &b.request)
		b.request.proofs = mode
		b.request.isProven = b.request.isProven || c.verifiesReads()
		writes[i] = &sharedWrite{ctx: ctx, call: &b.request}
	}
	results, err := c.sendWrites(ctx, writes)
	for i, b := range batches {
		b.attempts.isUnknown = writes[i].maybeApplied
		b.attempts.isResend = writes[i].maybeApplied
	}
	if err != nil {
		return
	}
	// A receipt can need requests of its own, if the node has not attached its proof.
	_ = proveEach(ctx, len(batches), func(_ context.Context, i int) error {
		b := batches[i]
		if !results[i].isFinal || IsCode(results[i].err, CodeAttemptCancelled) {
			return nil
		}
		b.isAnswered = true
		b.receipt, b.err = c.acceptListed(ctx, b, results[i])
		if b.err != nil && isFatal(b.err) {
			return b.err
		}
		return nil
	})
}

func (c *Client) acceptListed(ctx context.Context, b *listedBatch, result writeResult) (BatchReceipt, error) {
	receipt, proofs, err := b.request.parseBatchResult(b.ops, result)
	if err != nil || !c.verifiesReads() {
		return receipt, err
	}
	return c.writes.acceptBatch(ctx, b.pending, newRequestedBatch(b.ops), receipt, proofs, true)
}

// sendAlone sends b with the client's retries, and proves a rejection too.
func (c *Client) sendAlone(ctx context.Context, b *listedBatch) (receipt BatchReceipt, err error) {
	if c.verifiesReads() {
		receipt, err = c.writes.writePendingBatch(ctx, b.attempts, b.pending, b.ops, true)
	} else {
		receipt, _, err = b.attempts.sendBatchInAnyForm(ctx, b.ops, proveNothing)
	}
	return receipt, b.attempts.end(err)
}
