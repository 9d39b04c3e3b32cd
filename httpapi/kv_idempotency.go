package httpapi

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// idempotencyKey returns the request's Idempotency-Key, or "" if it has none.
func idempotencyKey(h http.Header) (string, error) {
	v := h["Idempotency-Key"]
	switch {
	case len(v) == 0:
		return "", nil
	case len(v) > 1:
		return "", badRequest("the request has more than one Idempotency-Key header")
	case len(v[0]) == 0 || len(v[0]) > ledger.MaxIdempotencyBytes:
		return "", badRequest("the Idempotency-Key must be 1 to " + strconv.Itoa(ledger.MaxIdempotencyBytes) + " bytes")
	}
	return v[0], nil
}

// replayedHeader marks the response to a write that an earlier request with its idempotency key
// has applied. In the request of a stream or a list of writes, it asks for a mark on each such
// result. Those marks are optional because older clients reject a result that they do not know.
const replayedHeader = "X-Scribe-Replayed"

// markReplay adds the replayedHeader if rc is the receipt of an earlier request.
func (rw *responseWriter) markReplay(rc *ledger.Receipt) {
	if rc.Replayed {
		rw.head.add(replayedHeader, "1")
	}
}

// wantsReplayMarks reports whether a stream or a list of writes asks which results are replays.
func (ri *requestInfo) wantsReplayMarks() bool { return ri.Header.Get(replayedHeader) == "1" }

const (
	// retentionHeader shortens the retention of a request's idempotency keys to a number of seconds.
	retentionHeader = "X-Scribe-Idempotency-Retention"
	// needsAgeSuffix ends the retentionHeader of a late resend. A node that would ignore the
	// resendAgeHeader rejects it as malformed.
	needsAgeSuffix = ";needs-age"
	// resendAgeHeader has the milliseconds since the first attempt of a write that may have been applied.
	resendAgeHeader = "X-Scribe-Resend-Age"
	// maxResendAge replaces a greater age, so that sums cannot overflow.
	maxResendAge = 100 * 365 * 24 * time.Hour
)

// keyRetention returns how long the ledger must retain the idempotency keys of a request.
func (o *Options) keyRetention(h http.Header) (time.Duration, error) {
	v := h[retentionHeader]
	if len(v) == 0 {
		return o.IdempotencyRetention, nil
	}

	number, needsAge := strings.CutSuffix(v[0], needsAgeSuffix)
	if needsAge && len(h[resendAgeHeader]) == 0 {
		// A proxy may have dropped the age, without which the write could be applied twice.
		return 0, badRequest(retentionHeader + " ends with " + needsAgeSuffix + ", but the request has no " + resendAgeHeader)
	}
	if needsAge && number == "" && len(v) == 1 {
		return o.IdempotencyRetention, nil
	}

	seconds, err := strconv.ParseUint(number, 10, 32)
	if err != nil || seconds == 0 || len(v) > 1 {
		return 0, badRequest(retentionHeader + " must be a single positive number of seconds")
	}
	return min(o.IdempotencyRetention, time.Duration(seconds)*time.Second), nil
}

// parseResend returns the value for ledger.Command.Resend, which is nil unless the request is a
// resend.
func (ri *requestInfo) parseResend() (*command.Resend, error) {
	v := ri.Header[resendAgeHeader]
	if len(v) == 0 {
		return nil, nil
	}
	millis, err := strconv.ParseUint(v[0], 10, 63)
	if err != nil || len(v) > 1 {
		return nil, badRequest(resendAgeHeader + " must be a single whole number of milliseconds")
	}

	stated := time.Duration(min(int64(millis), maxResendAge.Milliseconds())) * time.Millisecond
	arrival := ri.start
	age := func() time.Duration {
		// The age grows during an upload or a stream. Only the wall clock counts a suspension.
		return stated + max(time.Since(arrival), time.Since(arrival.Round(0)))
	}
	return &command.Resend{Age: age}, nil
}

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
	if h.backend.Lookups == nil {
		return &problem{status: http.StatusMethodNotAllowed, code: codeReadOnly,
			detail: "an archive may lack recent writes, so it cannot report the outcome of an idempotency key; ask a member of the cluster"}
	}
	cmd := ledger.Command{IdempotencyKey: string(key)}
	c.auth.setPrincipal(&cmd)
	found, err := h.backend.Lookups.FindOutcome(cmd.IdempotencyKey)
	if err != nil {
		return err
	}
	if found == nil {
		return &problem{status: http.StatusNotFound, code: codeOutcomeNotFound,
			detail: "no write of yours with this idempotency key is remembered: it was rejected, has not been applied yet, or its key has expired"}
	}
	rc := &found.Receipt
	c.sent.isReceipt = true
	balances, err := h.inspectWrite(c, rc)
	if err != nil && c.auth.hasPrefixes() { // Otherwise the outcome is known, even without its balances.
		return err
	}
	c.resp.addReceiptHeaders(rc)
	return c.resp.encodeJSON(http.StatusOK, struct {
		FirstSeq uint64   `json:"first_seq"`
		LastSeq  uint64   `json:"last_seq"`
		Count    uint64   `json:"count"`
		Time     string   `json:"time"`
		LeafHash string   `json:"leaf_hash"`
		Balances []string `json:"balances,omitempty"`
	}{rc.FirstSeq, rc.FirstSeq + rc.Count - 1, rc.Count, string(jsonenc.AppendTime(nil, rc.Time)), rc.LeafHash.String(), balances})
}

// inspectWrite returns the balances among the entries of a write. It also checks that the caller's
// prefixes cover their keys, because an earlier access key with the same name may have had others.
func (h kvHandler) inspectWrite(c *call, rc *ledger.Receipt) (balances []string, _ error) {
	it, err := h.backend.Reads.Entries(ledger.EntriesOptions{From: rc.FirstSeq, KeysOnly: true})
	if err != nil {
		return nil, err
	}
	defer it.Close()
	for range rc.Count {
		if !it.Next() {
			return nil, cmp.Or(it.Err(), ledger.ErrVersionNotFound)
		}
		e := it.Entry()
		if err := c.auth.checkKey(e.Key); err != nil {
			return nil, err
		}
		if !integer.IsBalance(e.ContentType) || e.ValueSize > integer.MaxValueBytes || !c.auth.canReadValues() {
			continue
		}
		if e, err = h.backend.Reads.Peek(e.Key, ledger.Selector{Kind: ledger.BySeq, Seq: e.Seq}); err != nil {
			return nil, err
		}
		if n, err := integer.ParseValue(e.Value); err == nil {
			c.noteSent(e)
			balances = append(balances, n.String())
		}
	}
	return balances, nil
}
