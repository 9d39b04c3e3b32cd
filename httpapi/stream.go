package httpapi

import (
	"cmp"
	"context"
	"mime"
	"net/http"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// A stream has three goroutines, so that reading, committing and answering overlap, and a client may send all before it reads:
//
//	reader (streamread.go) → pieces → committer (streamcommit.go) → results (streamresults.go) → the handler, which answers
//
// One group of operations is on its way through the log at a time, so they take effect in their order. An operation that is refused
// stands for itself. One that the node cannot confirm ends the stream: later ones would overtake its retry.

const (
	// maxStreamAhead bounds the memory of a stream's operations that are read and not committed, unless one is larger.
	maxStreamAhead = 4 << 20
	// maxStreamPieces bounds the same in reads of the body.
	maxStreamPieces = 1024
)

// streaming is a stream under way. Reader and committer only read the fields of the call.
type streaming struct {
	h           streamHandler
	c           *call
	conn        *http.ResponseController
	cut         request.Cutter
	stopOnError bool

	intake  context.Context // done once no further operation is taken
	pieces  chan *piece     // closed behind the last one
	ahead   *semaphore.Weighted
	results results
	// answered is when the last line was sent; nil before.
	answered atomic.Pointer[time.Time]
}

// writeStream answers POST /v1/stream.
func (h streamHandler) serveStream(c *call) error {
	c.body.unread = true
	s, err := h.prepareStream(c)
	if err != nil {
		return err
	}
	if err := h.streams.take(); err != nil {
		return err
	}
	defer h.streams.leave()
	if c.req.ProtoMajor < 2 {
		_ = s.conn.EnableFullDuplex()
		c.resp.head.add("Connection", "close") // the body may not be read to its end
	}
	if c.req.Header["Expect"] != nil {
		c.resp.w.WriteHeader(http.StatusContinue)
	}
	if c.resp.startStreaming(mediaNDJSON) == nil {
		s.run()
	}
	return nil
}

func (h streamHandler) prepareStream(c *call) (*streaming, error) {
	q, err := c.req.parseQuery()
	if err != nil {
		return nil, err
	}
	s := &streaming{h: h, c: c, conn: http.NewResponseController(c.resp.w), pieces: make(chan *piece, maxStreamPieces),
		ahead: semaphore.NewWeighted(maxStreamAhead), results: results{claim: &c.resp.unsent, ready: make(chan struct{}, 1)}}
	if s.stopOnError, err = q.flag("stop_on_error"); err != nil {
		return nil, err
	}
	for _, name := range []string{"If-Match", "If-None-Match", "If-Unmodified-Since", ifUnchanged, "Idempotency-Key"} {
		if c.req.Header[name] != nil {
			return nil, badRequest("the preconditions and idempotency keys of a stream stand in its operations, not in " + name)
		}
	}
	switch media, _, _ := mime.ParseMediaType(c.req.Header.Get("Content-Type")); media {
	case mediaNDJSON:
		s.cut = &request.LineCutter{}
	case mediaBinaryBatch:
		s.cut = request.BinaryCutter{}
	default:
		return nil, &problem{status: http.StatusUnsupportedMediaType, code: codeMediaType,
			detail: "a stream is " + mediaNDJSON + " or " + mediaBinaryBatch}
	}
	return s, c.body.checkEncoding()
}

// run serves the stream to its end, and gives back all that it has held.
func (s *streaming) run() {
	var stop context.CancelFunc
	s.intake, stop = context.WithCancel(s.h.closing)
	var workers sync.WaitGroup
	workers.Go(s.read)
	workers.Go(func() {
		end := s.guarded(s.commitAll)
		stop()
		s.extendWrite()
		s.results.finish(end)
		for p := range s.pieces {
			s.release(p)
		}
	})
	defer func() {
		stop()
		s.answered.Store(new(time.Now()))
		_ = s.conn.SetReadDeadline(time.Now().Add(lingerPause))
		workers.Wait()
		s.results.keep(0)
	}()
	s.answer()
}

// guarded turns a panic into the end of the stream: net/http recovers only those of the handler's own goroutine.
func (s *streaming) guarded(work func() error) (err error) {
	defer func() {
		if fault := recover(); fault != nil {
			s.c.logger().Error("panic in handler", "panic", fault, "stack", string(debug.Stack()))
			err = &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "an error that should not happen; the log has it under the request id"}
		}
	}()
	return work()
}

// extendWrite gives the client time to take what is sent. While it sends operations it need not read: their results are bounded.
func (s *streaming) extendWrite() {
	if s.intake.Err() != nil {
		_ = s.conn.SetWriteDeadline(time.Now().Add(s.h.opt.WriteTimeout))
	}
}

// answer sends a line for each result, and one more if the stream ends before its body does.
func (s *streaming) answer() {
	c, lines := s.c, uint64(0)
	c.resp.out = c.resp.out[:0]
	for {
		r, last, end := s.results.next()
		switch {
		case r.failure != nil:
			c.resp.out = append(c.resp.out, r.failure...)
			lines++
		case r.count > 0:
			n, err := s.appendReceipts(r)
			if lines += n; err != nil {
				c.logger().Warn("receipts cannot be read", "err", err)
				last, end = true, &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
					Detail: "this node cannot read the next receipt; operations without an answer may have been applied"}
			}
		}
		if end != nil {
			c.resp.out = s.h.appendEnd(c, c.resp.out, end, lines)
		}
		idle := r.count == 0 && r.failure == nil
		if (idle || last || len(c.resp.out) >= streamPiece) && s.send() != nil || last {
			return
		}
		if idle {
			<-s.results.ready
		}
	}
}

func (s *streaming) send() error {
	c := s.c
	s.extendWrite()
	n, err := c.resp.w.Write(c.resp.out)
	c.usage.addBytes(n)
	c.resp.out, c.resp.lastWrite = c.resp.out[:0], time.Now()
	return cmp.Or(err, s.conn.Flush())
}

// appendReceipts makes receipts of the ledger's entries, and says how many.
func (s *streaming) appendReceipts(r result) (n uint64, err error) {
	c := s.c
	if s.h.backend.NextSeq() < r.first+r.count { // a follower that lags far acknowledges what it has yet to apply
		ctx, cancel := context.WithTimeout(context.Background(), s.h.opt.RequestTimeout)
		defer cancel()
		if err := s.h.backend.Barrier(ctx); err != nil {
			return 0, err
		}
	}
	it, err := s.h.backend.Entries(r.first, true)
	if err != nil {
		return 0, err
	}
	defer it.Close()
	for ; n < r.count; n++ {
		if !it.Next() {
			return n, cmp.Or(it.Err(), ledger.ErrVersionNotFound)
		}
		e := it.Entry()
		c.resp.out = appendReceipt(c.resp.out, &ledger.Receipt{FirstSeq: e.Seq, Time: e.Time, LeafHash: e.Leaf}, e.Principal, e.Key, int(e.ValueSize))
	}
	return n, nil
}
