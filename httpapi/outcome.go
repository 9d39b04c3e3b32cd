package httpapi

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/ledger"
)

// ledgerOwner is implemented by a backend that is a member of the cluster.
type ledgerOwner interface{ Ledger() *ledger.Ledger }

// getOutcome serves GET /v1/idempotency/*key. It is always linearizable, because a stale 404 would
// suggest that an applied write is missing.
func (h kvHandler) getOutcome(c *call) error {
	key, err := decodeKey(nil, c.req.rawKey, ledger.MaxIdempotencyBytes)
	if err != nil || slices.Contains(key, 0) {
		return badRequest("the idempotency key must be percent-encoded, with 1 to " + strconv.Itoa(ledger.MaxIdempotencyBytes) +
			" bytes and no zero byte")
	}
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	owner, ok := h.backend.(ledgerOwner)
	if !ok {
		return &problem{status: http.StatusMethodNotAllowed, code: codeReadOnly,
			detail: "an archive may lack recent writes, so it cannot report the outcome of an idempotency key; ask a member of the cluster"}
	}
	cmd := ledger.Command{IdempotencyKey: string(key)}
	c.auth.setPrincipal(&cmd)
	found, err := owner.Ledger().FindOutcome(cmd.IdempotencyKey)
	if err != nil {
		return err
	}
	if found == nil {
		return &problem{status: http.StatusNotFound, code: codeOutcomeNotFound,
			detail: "no write of yours with this idempotency key is remembered: it was rejected, has not been applied yet, or its key has expired"}
	}
	rc := &found.Receipt
	if err := h.checkEntriesCovered(c, rc); err != nil {
		return err
	}
	c.resp.addReceiptHeaders(rc)
	return c.resp.encodeJSON(http.StatusOK, struct {
		FirstSeq uint64 `json:"first_seq"`
		LastSeq  uint64 `json:"last_seq"`
		Count    uint64 `json:"count"`
		Time     string `json:"time"`
		LeafHash string `json:"leaf_hash"`
	}{rc.FirstSeq, rc.FirstSeq + rc.Count - 1, rc.Count, string(appendTime(nil, rc.Time)), rc.LeafHash.String()})
}

// checkEntriesCovered checks that the caller's prefixes cover the keys of a write. An earlier
// access key with the same name may have had other prefixes.
func (h kvHandler) checkEntriesCovered(c *call, rc *ledger.Receipt) error {
	if !c.auth.hasPrefixes() {
		return nil
	}
	it, err := h.backend.Entries(ledger.EntriesOptions{From: rc.FirstSeq, KeysOnly: true})
	if err != nil {
		return err
	}
	defer it.Close()
	for range rc.Count {
		if !it.Next() {
			return cmp.Or(it.Err(), ledger.ErrVersionNotFound)
		}
		if err := c.auth.checkKey(it.Entry().Key); err != nil {
			return err
		}
	}
	return nil
}
