package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
)

// Concurrent puts and deletes share a list of writes, and so do batches. The ledger identifies each
// of them like the request that it stands for. A list is therefore sent only once: a write without
// a final result is sent again alone with the same idempotency key, within its own deadline.

// maxSharedOps limits the operations of a batch in a list.
const maxSharedOps = 16

// typicalWriteBytes is the capacity that a list initially has for each write.
const typicalWriteBytes = 256

type writeSharer = sharer[*sharedWrite, writeResult]

// A sharedWrite is a put, delete or batch that may be sent with others.
type sharedWrite struct {
	ctx  context.Context // of its caller
	call *call
	key  string

	mu           sync.Mutex // held while the sender of a list reads call
	maybeApplied bool       // by a list
	isSentAlone  bool       // a list that took the write now would be a resend without an age
	isOver       bool       // the call has returned, or is about to
	listFailure  *Error     // the 5xx response of a list, with this write's idempotency key
}

// A writeResult is the result of a sharedWrite. Unless it is final, the write must be sent alone.
type writeResult struct {
	receipt  Receipt // of a put or delete; for a batch, only Replayed is set
	document []byte  // the receipt of a batch
	proofs   *writeProofs
	err      error
	isFinal  bool
}

// isRejection reports whether the request for r has applied nothing.
func (r writeResult) isRejection() bool {
	return r.err != nil && !errors.As(r.err, new(*OutcomeUnknownError))
}

// shareWrite sends r, which is a batch or a write of key, together with others if it is eligible and small.
func (c *Client) shareWrite(ctx context.Context, r *call, key string, isEligible bool) writeResult {
	size := len(key) + len(r.body) + len(r.key) + len(r.header["Content-Type"])
	fitsInList := isEligible && size <= maxSharedValueBytes && r.isListable()
	// A call that cannot be sent must fail alone, with its own error.
	if !fitsInList || !c.direct().requiring(r.position).canShare(ctx) || r.checkSendable(ctx) != nil {
		return c.sendUnlisted(ctx, r)
	}

	s := &c.sharing.writes
	if r.wantsPortable || r.proofs > proveEncrypted { // Other writes must not wait for a checkpoint.
		s = &c.sharing.proven
	} else if r.listedKind() == listwire.Batch {
		// Batches wait briefly for the rest of a burst (sharer.gathers), and plain writes do not.
		s = &c.sharing.batches
	}

	w := &sharedWrite{ctx: ctx, call: r, key: key}
	result, err := s.do(ctx, w, size, c.sendWrites)
	if err == nil && !result.isFinal {
		// A list is never retried, so a write that it has left without a final result is sent
		// alone. The write keeps its idempotency key, and therefore cannot be applied twice.
		listed := result.receipt
		result = c.sendUnlisted(ctx, w.newOwnCall())
		lackedOnlyProof := !listed.Time.IsZero()
		if lackedOnlyProof {
			// The list has applied the write, so the server reports the second request as a replay.
			// The caller must see whether the first request was one.
			result.receipt.Replayed = listed.Replayed
		}
	}

	// The caller may reuse its value after this call, although a list can still be pending. The
	// list's sender reads the value only under w.mu, and only until isOver is set.
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isOver = true
	if err == nil {
		err = result.err
	}
	if err != nil && w.maybeApplied && !errors.As(err, new(*OutcomeUnknownError)) {
		// This error is not about the list, which may have applied the write or may still do so.
		err = r.outcomeUnknown(err)
	}

	// As in retryState.failure, a later error must not hide the response that has the idempotency key.
	hasKey := errors.As(err, new(*Error)) || errors.As(err, new(*OutcomeUnknownError))
	if err != nil && !hasKey && w.listFailure != nil {
		err = fmt.Errorf("%w, after %w", err, w.listFailure)
	}
	result.err = err
	return result
}

// sendUnlisted sends a write in a request of its own.
func (c *Client) sendUnlisted(ctx context.Context, r *call) writeResult {
	out := writeResult{proofs: c.requestProofs(r), isFinal: true}
	r.limit = cmp.Or(r.limit, 1<<20)
	if r.proofs > proveEntries {
		r.limit = maxProofPageBytes
	}
	a, err := c.do(ctx, r)
	out.err = err
	if err != nil {
		return out
	}
	w := receiptResponse{writeProofs: out.proofs}
	if w.decode(a.body) != nil {
		w.Seq = nil
	}
	c.expectPin(out.proofs)
	out.document = a.body
	if r.listedKind() != listwire.Batch {
		out.receipt, err = w.toReceipt(r.target)
		out.err = r.outcomeUnknown(err)
	}
	out.receipt.Replayed = out.err == nil && a.header.Get(replayedHeader) == "1"
	return out
}

func (r *call) listedKind() listwire.Kind {
	switch r.method {
	case http.MethodPut:
		return listwire.Put
	case http.MethodDelete:
		return listwire.Delete
	}
	return listwire.Batch
}

// isListable reports whether a write in a list can stand for r. HTTP may trim a header, and a list
// would not.
func (r *call) isListable() bool {
	isExact := func(header string) bool { return header == inHeader(header) }
	return r.upload == nil && r.key != "" && isExact(r.key) && isExact(r.header["Content-Type"]) && isExact(r.header["X-Scribe-Subject"])
}

// sendWrites is the sharedSender of writes.
func (c *Client) sendWrites(ctx context.Context, writes []*sharedWrite) ([]writeResult, error) {
	if len(writes) == 1 {
		return []writeResult{c.sendUnlisted(ctx, writes[0].newOwnCall())}, nil
	}
	return c.sendWriteList(ctx, writes)
}

// newOwnCall returns the call that sends w alone. It is a copy, because an overdue list may be reading
// the original.
func (w *sharedWrite) newOwnCall() *call {
	w.mu.Lock()
	defer w.mu.Unlock()

	own := *w.call
	own.isResend = own.isResend || w.maybeApplied || w.listFailure != nil
	w.isSentAlone = true
	return &own
}

// sendWriteList sends writes once, in one list.
func (c *Client) sendWriteList(ctx context.Context, writes []*sharedWrite) ([]writeResult, error) {
	results := make([]writeResult, len(writes))
	list := &call{method: http.MethodPost, target: streamPath, change: true, once: true, limit: maxProofPageBytes,
		header: c.addCommitHeader(map[string]string{"Content-Type": listwire.WritesMediaType, replayedHeader: "1"}), countsRejections: true}
	list.body = make([]byte, 0, len(writes)*typicalWriteBytes)
	sent := make([]int, 0, len(writes)) // indexes into writes
	for i, w := range writes {
		if w.appendTo(list) {
			sent = append(sent, i)
		}
	}
	if len(sent) == 0 {
		return results, nil
	}
	proofs := c.requestProofs(list)
	a, err := c.do(ctx, list)
	if err != nil {
		if !errors.As(err, new(*OutcomeUnknownError)) {
			for _, i := range sent {
				writes[i].setNotApplied(err)
			}
		}
		return nil, err
	}
	err = a.parseWriteResults(writes, sent, results, proofs)
	c.expectPin(proofs)
	return results, err
}

// expectPin sets sharing.nextPin for proofs that have just arrived.
func (c *Client) expectPin(p *writeProofs) {
	if len(p.Answer) == 0 {
		return
	}
	if a, err := stateproof.DecodeAnswer(p.Answer); err == nil {
		c.sharing.nextPin.Store(a.Size)
	}
}

// appendTo appends w to a list, unless its caller has given up or has sent it alone.
func (w *sharedWrite) appendTo(list *call) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isOver || w.isSentAlone || w.ctx.Err() != nil {
		return false
	}
	w.maybeApplied = true
	r := w.call
	item := listwire.Write{Kind: r.listedKind(), Key: []byte(w.key), Value: r.body}
	for i, name := range listwire.WriteHeaders {
		switch {
		case name == "Idempotency-Key":
			item.Headers[i] = r.key
		case name == retentionHeader && r.hasGeneratedKeys:
			item.Headers[i] = r.first.formatRetention()
		default:
			item.Headers[i] = r.header[name]
		}
	}
	list.body, list.proofs = listwire.AppendWrite(list.body, &item), max(list.proofs, r.proofs)
	list.isProven = list.isProven || r.isProven
	if r.wantsPortable {
		list.wantsPortable, list.proofs = true, max(list.proofs, proveEntries) // The answer has the consistency proof.
	}
	return true
}

// setNotApplied records that a list has not applied w. A 5xx is kept, because a proxy that retries by
// itself may have hidden an applied attempt behind it.
func (w *sharedWrite) setNotApplied(cause error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.maybeApplied = false

	if e, ok := errors.AsType[*Error](cause); ok && e.isServerFailure() {
		own := *e // The writes of a list share its error.
		own.markAfterFailure(w.call)
		w.listFailure = &own
	}
}

// parseWriteResults sets the results of the writes whose indexes are in sent.
func (a *response) parseWriteResults(writes []*sharedWrite, sent []int, results []writeResult, proofs *writeProofs) error {
	if a.header.Get("Content-Type") != listwire.WritesMediaType {
		return errors.New("the response is not a list of results")
	}
	var attached listwire.Proofs
	body, n := a.body, 0
	if proofs.mode != proveNothing {
		attached, body = listwire.CutProofs(body)
		proofs.Answer, proofs.State = attached.Answer, attached.State
	}
	err := listwire.DecodeResults(body, func(r *listwire.Result) error {
		n++
		if n > len(sent) {
			return nil
		}
		request, out := writes[sent[n-1]].call, &results[sent[n-1]]
		*out = a.toWriteResult(request, r)
		if r.Status == 0 && len(attached.Portable) > 0 {
			out.receipt.Proof, attached.Portable = attached.Portable[0], attached.Portable[1:]
		}
		out.proofs = proofs
		if r.Status == 0 && request.wantsPortable && out.receipt.Proof == "" {
			out.isFinal = false // Its own request returns the proof, or the reason.
		}
		return nil
	})
	if err != nil || n != len(sent) {
		return fmt.Errorf("the response has %d valid results for %d writes", n, len(sent))
	}
	for _, i := range sent {
		if results[i].err == nil {
			continue
		}
		facts := factsOf(results[i].err)
		facts.wasRepeated = a.isRepeat
		facts.hasGeneratedKey = writes[i].call.hasGeneratedKeys
		if decideAttempt(facts).outcome == outcomeNotApplied {
			writes[i].setNotApplied(results[i].err)
		}
	}
	return nil
}

// toWriteResult returns what the call would have returned if r had been its response.
func (a *response) toWriteResult(c *call, r *listwire.Result) writeResult {
	switch r.Status {
	case http.StatusCreated:
		return writeResult{isFinal: c.listedKind() == listwire.Batch, document: r.Document, receipt: Receipt{Replayed: r.IsReplayed}}
	case 0:
		return writeResult{isFinal: true, receipt: Receipt{Seq: r.Seq, Time: time.UnixMicro(r.Time).UTC(), LeafHash: r.Leaf,
			Size: r.Size, Principal: string(r.Principal), Encrypted: r.IsEncrypted, Replayed: r.IsReplayed}}
	}
	header := http.Header{"Content-Type": {"application/problem+json"}, "X-Scribe-Subject-Id": {string(r.SubjectID)}}
	if r.HasSeq {
		header.Set("X-Scribe-Seq", strconv.FormatUint(r.Seq, 10))
	}
	err := c.rejectStrayStatement(problemOf(&response{endpoint: a.endpoint, status: r.Status, header: header, body: r.Document}))
	// Any other problem may be temporary, or caused by another write of the list.
	return writeResult{err: err, isFinal: isAboutKey(err) || IsCode(err, CodeAttemptCancelled)}
}
