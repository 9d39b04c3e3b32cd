package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/listwire"
)

// Concurrent puts and deletes share a list of writes. The ledger identifies each of them like the
// request that it stands for. A list is therefore sent only once: a write without a final result is
// sent again alone with the same idempotency key, and is retried within its own deadline.

var writeListHeader = map[string]string{"Content-Type": listwire.WritesMediaType}

// A sharedWrite is a put or delete that may be sent with others.
type sharedWrite struct {
	ctx  context.Context // of its caller
	call *call
	key  string

	mu           sync.Mutex // held while the sender of a list reads call
	maybeApplied bool       // by a list
	isOver       bool       // the call has returned, or is about to
}

// A writeResult is the result of a sharedWrite. Unless it is final, the write must be sent alone.
type writeResult struct {
	receipt Receipt
	err     error
	isFinal bool
}

// isRejection reports whether the request for r has applied nothing.
func (r writeResult) isRejection() bool {
	return r.err != nil && !errors.As(r.err, new(*OutcomeUnknownError))
}

// sendWrite sends r, which is a put or delete of key.
func (c *Client) sendWrite(ctx context.Context, r *call, key string, prove bool) (Receipt, error) {
	size := len(key) + len(r.body) + len(r.key) + len(r.header["Content-Type"])
	if prove || size > maxSharedValueBytes || !r.isListable() || !c.canShare(ctx) || r.checkSendable(ctx) != nil {
		return c.sendWriteAlone(ctx, r)
	}
	w := &sharedWrite{ctx: ctx, call: r, key: key}
	result, err := c.sharing.writes.do(ctx, w, size, c.sendWrites)
	if err == nil && !result.isFinal {
		result.receipt, result.err = c.sendWriteAlone(ctx, r)
	}
	// No sender that locks w later reads the caller's value.
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isOver = true; err == nil {
		err = result.err
	}
	if err != nil && w.maybeApplied && !errors.As(err, new(*OutcomeUnknownError)) {
		err = r.outcomeUnknown(err)
	}
	return result.receipt, err
}

// isListable reports whether a write in a list can stand for r. HTTP may trim a header, and a list
// would not.
func (r *call) isListable() bool {
	isExact := func(header string) bool { return header == inHeader(header) }
	return r.upload == nil && r.key != "" && isExact(r.key) && isExact(r.header["Content-Type"]) && isExact(r.header["X-Scribe-Subject"])
}

// sendWrites is the sharedSender of writes.
func (c *Client) sendWrites(ctx context.Context, writes []*sharedWrite) ([]writeResult, error) {
	results := make([]writeResult, len(writes))
	if len(writes) == 1 {
		own := *writes[0].call // An overdue list may be reading the original.
		own.header = maps.Clone(own.header)
		receipt, err := c.sendWriteAlone(ctx, &own)
		results[0] = writeResult{receipt, err, true}
		return results, nil
	}
	var body []byte
	sent := make([]int, 0, len(writes)) // indexes into writes
	for i, w := range writes {
		if longer, ok := c.appendWrite(body, w); ok {
			body, sent = longer, append(sent, i)
		}
	}
	if len(sent) == 0 {
		return results, nil
	}
	a, err := c.do(ctx, &call{method: http.MethodPost, target: streamPath, header: writeListHeader, body: body,
		change: true, once: true, limit: listwire.MaxWritesBytes})
	if err != nil {
		if !errors.As(err, new(*OutcomeUnknownError)) {
			for _, i := range sent {
				writes[i].setNotApplied()
			}
		}
		return nil, err
	}
	return results, a.parseWriteResults(writes, sent, results)
}

// appendWrite appends w to a list, unless its caller has given up.
func (d *dispatcher) appendWrite(list []byte, w *sharedWrite) (_ []byte, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isOver || w.ctx.Err() != nil {
		return nil, false
	}
	w.maybeApplied = true
	r := w.call
	item := listwire.Write{IsDelete: r.method == http.MethodDelete, Key: []byte(w.key), Value: r.body}
	for i, name := range listwire.WriteHeaders {
		switch {
		case name == "Idempotency-Key":
			item.Headers[i] = r.key
		case name == retentionHeader && r.hasGeneratedKeys:
			item.Headers[i] = d.retentionSeconds(w.ctx)
		default:
			item.Headers[i] = r.header[name]
		}
	}
	return listwire.AppendWrite(list, &item), true
}

func (w *sharedWrite) setNotApplied() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.maybeApplied = false
}

// parseWriteResults sets the results of the writes whose indexes are in sent.
func (a *response) parseWriteResults(writes []*sharedWrite, sent []int, results []writeResult) error {
	if a.header.Get("Content-Type") != listwire.WritesMediaType {
		return errors.New("the response is not a list of results")
	}
	n := 0
	err := listwire.DecodeResults(a.body, func(r *listwire.Result) error {
		if n++; n <= len(sent) {
			results[sent[n-1]] = a.toWriteResult(writes[sent[n-1]].call, r)
		}
		return nil
	})
	if err != nil || n != len(sent) {
		return fmt.Errorf("the response has %d valid results for %d writes", n, len(sent))
	}
	for _, i := range sent {
		if e, ok := results[i].err.(*Error); ok && e.notApplied() {
			writes[i].setNotApplied()
		}
	}
	return nil
}

// toWriteResult returns what the call would have returned if r had been its response.
func (a *response) toWriteResult(c *call, r *listwire.Result) writeResult {
	if r.Status == 0 {
		return writeResult{isFinal: true, receipt: Receipt{Seq: r.Seq, Time: time.UnixMicro(r.Time).UTC(), LeafHash: r.Leaf,
			Size: r.Size, Principal: string(r.Principal), Encrypted: r.IsEncrypted}}
	}
	header := http.Header{"Content-Type": {"application/problem+json"}, "X-Scribe-Subject-Id": {string(r.SubjectID)}}
	if r.HasSeq {
		header.Set("X-Scribe-Seq", strconv.FormatUint(r.Seq, 10))
	}
	err := c.rejectStrayStatement(problemOf(&response{endpoint: a.endpoint, status: r.Status, header: header, body: r.Problem}))
	// Any other problem may be temporary, or caused by another write of the list.
	return writeResult{err: err, isFinal: isAboutKey(err)}
}
