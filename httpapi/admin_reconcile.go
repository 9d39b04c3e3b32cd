package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// reconcileSlack is the space in a reconcile request for its claims and JSON syntax.
const reconcileSlack = 2 << 20

// listKeyedWrites serves GET /v1/admin/reconcile.
func (h kvHandler) listKeyedWrites(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	from, _, err := q.getUint("from")
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	size := h.backend.Reads.NextSeq()
	out := struct {
		From       uint64  `json:"from"`
		Size       uint64  `json:"tree_size"`
		Writes     []byte  `json:"writes,omitempty"`
		Claims     bool    `json:"claims"`
		RejectedAt []int64 `json:"rejected_at,omitempty"`
	}{From: max(from, size), Size: size}
	if lookups := h.backend.Lookups; lookups != nil {
		writes, complete := lookups.Idempotency().Since(from)
		if writes, err = appendNamedWrites(writes, lookups, q.getAll("key")); err != nil {
			return err
		}
		for _, key := range q.getAll("key") {
			at, err := lookups.FindRejection(key.value)
			out.RejectedAt = append(out.RejectedAt, at)
			if err != nil {
				return err
			}
		}
		out.From, out.Writes = complete, manifest.EncodeKeyedWrites(writes)
		out.Claims = true
	}
	return c.resp.encodeJSON(http.StatusOK, out)
}

// appendNamedWrites appends the remembered writes with the given idempotency keys, except those
// that are already in writes. The second half of each request hash is zero, because the ledger
// retains only the first half.
func appendNamedWrites(writes []*manifest.KeyedWrite, l Lookups, keys []param) ([]*manifest.KeyedWrite, error) {
	for _, key := range keys {
		o, err := l.FindOutcome(key.value)
		if err != nil {
			return nil, err
		}
		if o != nil && !slices.ContainsFunc(writes, func(w *manifest.KeyedWrite) bool { return w.Key == key.value }) {
			w := &manifest.KeyedWrite{Key: key.value, FirstSeq: o.FirstSeq, Count: o.Count, Time: o.Time}
			copy(w.Request[:], o.Request[:])
			writes = append(writes, w)
		}
	}
	return writes, nil
}

// writeReconciled serves POST /v1/admin/reconcile, a batch with claims. The batch size limit
// applies to the keys and values instead of the encoded body, and does not apply to a batch of one
// operation. Every write that the ledger accepts can therefore be repeated here.
func (h kvHandler) writeReconciled(c *call) error {
	c.body.unread = true // until the body has been read
	idem, err := idempotencyKey(c.req.Header)
	if err != nil {
		return err
	}
	if !c.req.wantsCommitments() {
		// Such a program takes a balance with a commitment for an ordinary value, and would undo payments.
		return badRequest("this version of scribe reconcile does not recognize balances with commitments; upgrade scribe")
	}
	limits := h.opt.requestLimits()
	limits.AllowsCommitments = true
	body, err := c.body.readAll(2*max(limits.Bytes, limits.Value)+reconcileSlack, limits.BatchTooLarge)
	if err != nil {
		return err
	}
	c.body.unread = false
	cmd := &ledger.Command{IdempotencyKey: idem, IsBatch: true, IsReconciled: true}
	c.req.setRequestHash(cmd, nil, body)
	defer c.usage.expansion.release() // before an error is sent, which the client may be slow to read
	batch, err := decodeReconciled(&c.usage.expansion, cmd, body, limits)
	if err != nil {
		return err
	}
	if err := h.admitChecks(c, &batch); err != nil {
		return err
	}
	if err := protectTransfers(cmd); err != nil {
		return err
	}
	rc, err := h.commitCommand(c, cmd)
	if err != nil {
		return batchProblem(err, &batch)
	}
	c.resp.markReplay(&rc)
	return c.resp.encodeJSON(http.StatusCreated, struct {
		FirstSeq uint64 `json:"first_seq"`
		Count    uint64 `json:"count"`
	}{rc.FirstSeq, rc.Count})
}

// protectTransfers rejects an older program's request if it writes a transfer's record without a
// condition. That would replace the outcome of a redelivery.
func protectTransfers(cmd *ledger.Command) error {
	for _, op := range cmd.Ops {
		if op.ContentType == integer.TransferContentType && len(op.Conditions) == 0 {
			return badRequest(fmt.Sprintf("%.200q is a transfer that this version of scribe reconcile does not recognize; upgrade scribe", op.Key))
		}
	}
	return nil
}

// restoreCommitments lets a client prove its adds when it repeats a write that has been reconciled.
func restoreCommitments(ops []ledger.WriteOp, commitments map[int]string) error {
	for i, contentType := range commitments {
		isAdd := i >= 0 && i < len(ops) && ops[i].Add != nil
		if !isAdd || !integer.IsBalance(contentType) {
			return badRequest("each commitment must be the content type of a balance, and belong to an add")
		}
		ops[i].ContentType = contentType
	}
	return nil
}

func decodeReconciled(e *expansion, cmd *ledger.Command, body []byte, limits request.Limits) (batch request.Batch, err error) {
	var in struct {
		Claims []byte          `json:"claims"`
		Batch  json.RawMessage `json:"batch"`
		// Commitments has the content types that adds had in the lost region, by their index in the batch.
		Commitments map[int]string `json:"commitments"`
	}
	if json.Unmarshal(body, &in) != nil || in.Batch == nil {
		return batch, badRequest("invalid reconcile request; use scribe reconcile")
	}
	limits.Ops, limits.AllowsEnvelopes = ledger.MaxBatchOps, true
	if batch, err = decodeBatch(e, mediaJSON, in.Batch, limits); err != nil {
		return batch, err
	}
	cmd.Ops, cmd.Checks = batch.Ops, batch.Checks
	if len(cmd.Ops) == 0 {
		return batch, badRequest("a reconcile request must have a put or a delete")
	}
	if err := restoreCommitments(cmd.Ops, in.Commitments); err != nil {
		return batch, err
	}
	size := 0
	for _, op := range cmd.Ops {
		size += len(op.Key) + len(op.Value)
	}
	if len(cmd.Ops) > 1 && size > limits.Bytes {
		return batch, limits.BatchTooLarge()
	}
	if cmd.Claims, err = command.ParseClaims(in.Claims); err != nil || cmd.ValidateClaims() != nil {
		return batch, badRequest("the claims must have distinct idempotency keys and cover disjoint operations in order")
	}
	return batch, nil
}
