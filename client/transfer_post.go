package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// This file sends transfers, as "Lists in the clients" of docs/reference/format/transfer.md specifies.

const transfersPath = "/v1/transfers"

// A transferReply is what the node claims about one transfer.
type transferReply struct {
	Key      string           `json:"key"`
	KeyB64   []byte           `json:"key_b64"`
	Outcome  TransferOutcome  `json:"outcome"`
	Seq      *uint64          `json:"seq"`
	Time     string           `json:"time"`
	Reason   *transfer.Reason `json:"reason"`
	Balances []string         `json:"balances"`
	Swept    string           `json:"swept"`
	Record   string           `json:"record"`
	Problem  json.RawMessage  `json:"problem"`

	proofs *writeProofs
	err    error // replaces all other fields
}

func (r *transferReply) isRejection() bool { return r.err != nil && !isOutcomeUnknown(r.err) }

// prepareTransfer must precede the first attempt of t.
func (c *Client) prepareTransfer(ctx context.Context, t *transferCall) {
	if t.Action() == transfer.Expire {
		t.UnixTime = c.opts.Now().Unix()
	}
	t.body = t.AppendJSON(nil)

	if c.verifiesReads() {
		t.mode = c.writes.modeForDependentKeys(ctx)
		t.pending = c.writes.own.beginWrite(t.Salt, false)
	}
}

// newTransfersCall needs no idempotency key, because the record of a transfer makes a resend safe.
func newTransfersCall(body []byte, mode proofMode) *call {
	return &call{method: http.MethodPost, target: transfersPath, body: body, change: true, limit: maxProofPageBytes,
		header: map[string]string{"Content-Type": "application/json"}, proofs: mode, isProven: mode != proveNothing}
}

// postAlone sends one transfer, with the client's retries.
func (c *Client) postAlone(ctx context.Context, t *transferCall) *transferReply {
	r := newTransfersCall(t.body, t.mode)
	reply := &transferReply{proofs: c.requestProofs(r)}
	t.beginAttempt() // Only its own caller sends t alone, so the call is not over.
	a, err := c.do(ctx, r)
	if err != nil {
		t.failAttempt(err)
		return &transferReply{err: err}
	}

	document := struct {
		*transferReply
		*writeProofs
	}{reply, reply.proofs}
	if json.Unmarshal(a.body, &document) != nil {
		return &transferReply{err: r.outcomeUnknown(invalidTransferResponse("it is not the result of a transfer"))}
	}
	c.expectPin(reply.proofs)
	return reply
}

func invalidTransferResponse(problem string) error {
	return &ProtocolError{Path: transfersPath, Problem: problem}
}

// A listRequest is one request for several transfers.
type listRequest struct {
	transfers    []*transferCall // each has begun an attempt
	undecided    []string
	skipRejected bool
	isShared     bool // by concurrent calls, which make their own retries
}

func (l *listRequest) encode() []byte {
	body := []byte(`{"transfers":[`)
	for i, t := range l.transfers {
		if i > 0 {
			body = append(body, ',')
		}
		body = append(body, t.body...)
	}
	body = append(body, ']')

	if len(l.undecided) > 0 {
		keys, _ := json.Marshal(l.undecided) // Strings always encode.
		body = append(append(body, `,"undecided":`...), keys...)
	}
	if l.skipRejected {
		body = append(body, `,"skip_rejected":true`...)
	}
	return append(body, '}')
}

// postList returns one reply for each transfer, and the keys that the request has left undecided.
func (c *Client) postList(ctx context.Context, l *listRequest) (_ []*transferReply, undecided []string, _ error) {
	r := newTransfersCall(l.encode(), l.transfers[0].mode)
	r.once = l.isShared
	r.lastsLong = CodeKeyStoreUnavailable // The transfers without a subject must not wait for the key store.
	proofs := c.requestProofs(r)
	a, err := c.do(ctx, r)
	if err != nil {
		for _, t := range l.transfers {
			t.failAttempt(err)
		}
		return nil, nil, err
	}

	document := struct {
		Results   []transferReply `json:"results"`
		Undecided []string        `json:"undecided"`
		*writeProofs
	}{writeProofs: proofs}
	if json.Unmarshal(a.body, &document) != nil || len(document.Results) != len(l.transfers) {
		return nil, nil, r.outcomeUnknown(invalidTransferResponse("it does not have one result for each transfer"))
	}
	c.expectPin(proofs)

	replies := make([]*transferReply, len(l.transfers))
	for i, t := range l.transfers {
		reply := &document.Results[i]
		reply.proofs = proofs
		if reply.Problem != nil {
			reply.err = a.parseListedProblem(reply.Problem)
			t.failAttempt(reply.err)
		}
		replies[i] = reply
	}
	return replies, document.Undecided, nil
}

// parseListedProblem returns the error of a transfer to which the response a has given no outcome.
func (a *response) parseListedProblem(text []byte) error {
	var problem struct {
		wireProblem
		Status int `json:"status"`
	}
	if json.Unmarshal(text, &problem) != nil || problem.Status < http.StatusBadRequest {
		return &OutcomeUnknownError{Err: invalidTransferResponse("a result has an invalid problem")}
	}

	e := &Error{Endpoint: a.endpoint, Status: problem.Status, RequestID: a.header.Get("X-Request-ID")}
	problem.addTo(e)
	e.RequestID = sanitizeText(e.RequestID)

	// The problem says nothing about the earlier attempts of the request.
	if a.isRepeat || !e.isEvidence() {
		return &OutcomeUnknownError{Err: e}
	}
	return e
}

type transferSharer = sharer[*transferCall, *transferReply]

// sharedEntryBytes is the least size with which an entry counts in a shared request. It keeps the entries
// of that request within the limit of one proof.
const sharedEntryBytes = maxSharedBytes/(stateproof.MaxKeys-maxSharedOps) + 1

// shareTransfer sends the transfer of a single call, together with those of concurrent calls if it is small.
func (c *Client) shareTransfer(ctx context.Context, t *transferCall) *transferReply {
	isSmall := len(t.body) <= maxSharedValueBytes && t.countEntries() <= maxSharedOps
	if !isSmall || !c.direct().canShare(ctx) || ctx.Err() != nil {
		return c.postAlone(ctx, t)
	}

	s := &c.sharing.transfers
	if t.mode != proveNothing {
		s = &c.sharing.provenTransfers
	}
	reply, err := s.do(ctx, t, max(len(t.body), t.countEntries()*sharedEntryBytes), c.postShared)
	switch {
	case err != nil:
		return &transferReply{err: err}
	case reply == nil:
		return c.postAlone(ctx, t)
	}
	return reply
}

// postShared is the sharedSender of transfers. The reply is nil for a transfer that must be sent alone.
func (c *Client) postShared(ctx context.Context, transfers []*transferCall) ([]*transferReply, error) {
	if len(transfers) == 1 {
		return []*transferReply{c.postAlone(ctx, transfers[0])}, nil
	}

	// The calls have no order, so the rejection of one need not hold up another.
	l := listRequest{skipRejected: true, isShared: true}
	var indexes []int
	for i, t := range transfers {
		if t.beginAttempt() {
			l.transfers = append(l.transfers, t)
			indexes = append(indexes, i)
		}
	}
	replies := make([]*transferReply, len(transfers))
	if len(indexes) == 0 {
		return replies, nil
	}

	listed, _, err := c.postList(ctx, &l)
	if err != nil {
		return nil, err
	}
	for i, reply := range listed {
		if reply.err == nil || isOwnProblem(reply.err) {
			replies[indexes[i]] = reply
		}
	}
	return replies, nil
}

// isOwnProblem reports whether err is a problem that neither a fault nor another transfer of a list has caused.
func isOwnProblem(err error) bool {
	e, isProblem := errors.AsType[*Error](err)
	return isProblem && !e.isServerFailure() && e.Code != CodeEarlierUndecided
}

// A listSender sends the consecutive requests of one list.
type listSender struct {
	transferVerifier
	request     listRequest // the next one
	isUndecided map[string]bool
}

// sendAll returns one result for each transfer.
func (s *listSender) sendAll(ctx context.Context, transfers []*transferCall) []TransferResult {
	results := make([]TransferResult, 0, len(transfers))
	for len(results) < len(transfers) && s.outage == nil {
		s.fillRequest(ctx, transfers[len(results):])
		results = append(results, s.sendRequest(ctx)...)
	}

	for _, t := range transfers[len(results):] {
		err := fmt.Errorf("client: the transfer was not sent, because earlier ones failed: %w", withoutIdempotencyKey(s.outage))
		results = append(results, t.fail(err))
	}
	return results
}

// fillRequest gives the next request as many of the leading transfers as it and its proof can take.
func (s *listSender) fillRequest(ctx context.Context, transfers []*transferCall) {
	var entries, bytes int
	s.request.transfers = nil
	for i, t := range transfers[:min(len(transfers), transfer.MaxListed)] {
		s.c.prepareTransfer(ctx, t)
		entries += t.countEntries()
		bytes += len(t.body)
		if i > 0 && (entries > stateproof.MaxKeys || bytes > transfer.MaxListedBytes) {
			return
		}

		t.beginAttempt()
		s.request.transfers = transfers[:i+1]
	}
}

func (s *listSender) sendRequest(ctx context.Context) []TransferResult {
	transfers := s.request.transfers
	replies, undecided, err := s.c.postList(ctx, &s.request)
	if err != nil {
		s.outage = err
		results := make([]TransferResult, len(transfers))
		for i, t := range transfers {
			results[i] = t.fail(err)
		}
		return results
	}

	// Only the node knows the payer of a capture, and only the client knows which results it cannot verify.
	for _, key := range undecided {
		s.markUndecided(key)
	}
	results := s.acceptReplies(ctx, transfers, replies)
	for i, t := range transfers {
		isSkipped := s.request.skipRejected && !isOutcomeUnknown(results[i].Err) && isOwnProblem(replies[i].err)
		if results[i].Outcome != TransferUnknown || isSkipped {
			continue
		}
		s.markUndecided(transfer.UndecidedKey(t.Key))
		for _, key := range t.Accounts() {
			s.markUndecided(key)
		}
	}
	return results
}

func (s *listSender) markUndecided(key string) {
	if !s.isUndecided[key] {
		s.isUndecided[key] = true
		s.request.undecided = append(s.request.undecided, key)
	}
}
