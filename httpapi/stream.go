package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"mime"
	"net/http"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// A write stream uses three goroutines, so that reading, committing and responding overlap, and so
// that a client can send everything before it reads:
//
//	reader (stream_read.go) → chunks → committer (stream_commit.go)
//	  → results (stream_results.go) → handler, which sends the response
//
// Only one group of operations is in flight at a time, so operations take effect in order. A
// rejected operation does not affect the others. An operation that the node cannot confirm ends the
// stream, because later operations would overtake its retry. A forgotten resend has no retry, so the
// stream continues after it.

const (
	// maxStreamAhead limits the memory for operations that have been read but not committed. A
	// single operation may exceed it.
	maxStreamAhead = 4 << 20
	// maxStreamChunks limits the number of chunks that have been read but not committed.
	maxStreamChunks = 1024
)

// writeStream is an open write stream. The reader and the committer only read the fields of the
// call.
type writeStream struct {
	h                streamHandler
	c                *call
	conn             *http.ResponseController
	splitter         request.Splitter
	stopOnError      bool
	subject          defaultSubject
	retention        time.Duration   // of the operations' idempotency keys
	resend           *command.Resend // nil unless the stream is a resend
	rejections       uint64          // of each idempotency key, if countsRejections is set
	countsRejections bool

	intake  context.Context   // done once no more operations are accepted
	chunks  chan *streamChunk // closed after the last chunk
	ahead   *semaphore.Weighted
	results resultQueue
	// finishedAt is when the last line was sent, or nil before that.
	finishedAt atomic.Pointer[time.Time]
}

// serveStream serves POST /v1/stream.
func (h streamHandler) serveStream(c *call) error {
	c.body.unread = true
	s, err := h.prepareStream(c)
	if err != nil {
		return err
	}
	if err := h.streams.acquire(c.req.origin.Caller); err != nil {
		return err
	}
	defer h.streams.release(c.req.origin.Caller)
	if c.req.ProtoMajor < 2 {
		_ = s.conn.EnableFullDuplex()
		c.resp.head.add("Connection", "close") // the body may not be read to the end
	}
	if c.req.Header["Expect"] != nil {
		c.resp.w.WriteHeader(http.StatusContinue)
	}
	if c.resp.startStreaming(mediaNDJSON) == nil {
		s.run()
	}
	return nil
}

func (h streamHandler) prepareStream(c *call) (*writeStream, error) {
	q, err := c.req.parseQuery()
	if err != nil {
		return nil, err
	}
	s := &writeStream{h: h, c: c, conn: http.NewResponseController(c.resp.w), chunks: make(chan *streamChunk, maxStreamChunks),
		ahead: semaphore.NewWeighted(maxStreamAhead), results: resultQueue{claim: &c.resp.unsent, ready: make(chan struct{}, 1)}}
	if s.stopOnError, err = q.getBool("stop_on_error"); err != nil {
		return nil, err
	}
	if s.retention, err = h.opt.keyRetention(c.req.Header); err != nil {
		return nil, err
	}
	if s.resend, err = c.req.parseResend(); err != nil {
		return nil, err
	}
	if s.rejections, s.countsRejections, err = parseRejections(c.req.Header); err != nil {
		return nil, err
	}
	if s.subject, err = parseSubjectHeaders(c.req.Header); err != nil {
		return nil, err
	}
	for _, name := range []string{"If-Match", "If-None-Match", "If-Unmodified-Since", ifUnchanged, "Idempotency-Key"} {
		if c.req.Header[name] != nil {
			return nil, badRequest("the preconditions and idempotency keys of a stream must be in its operations, not in " + name)
		}
	}
	if err := c.read.awaitRequiredPosition(); err != nil {
		return nil, err
	}
	switch media, _, _ := mime.ParseMediaType(c.req.Header.Get("Content-Type")); media {
	case mediaNDJSON:
		s.splitter = &request.LineSplitter{}
	case mediaBinaryBatch:
		s.splitter = request.BinarySplitter{}
	default:
		return nil, &problem{status: http.StatusUnsupportedMediaType, code: codeMediaType,
			detail: "the Content-Type of a stream must be " + mediaNDJSON + " or " + mediaBinaryBatch}
	}
	return s, c.body.checkEncoding()
}

// run serves the stream until it ends, and releases all of its memory.
func (s *writeStream) run() {
	var stop context.CancelFunc
	s.intake, stop = context.WithCancel(s.h.closing)
	s.c.lease.reading.Store(true)
	ctx := s.c.req.Context()
	defer context.AfterFunc(ctx, func() {
		// After a disconnect, the operations that have arrived are still committed.
		if _, lost := errors.AsType[*problem](context.Cause(ctx)); lost {
			stop()
		}
	})()
	var workers sync.WaitGroup
	workers.Go(s.readLoop)
	workers.Go(func() {
		end := s.runRecovered(s.commitAll)
		stop()
		s.extendWriteDeadline()
		s.results.finish(end)
		for p := range s.chunks {
			s.releaseChunk(p)
		}
	})
	defer func() {
		stop()
		s.finishedAt.Store(new(time.Now()))
		s.extendReadDeadline(lingerTimeout)
		workers.Wait()
		s.results.shrinkTo(0)
	}()
	s.sendResults()
}

// runRecovered calls work and converts a panic to an error that ends the stream. net/http recovers
// only from panics in the handler's own goroutine.
func (s *writeStream) runRecovered(work func() error) (err error) {
	defer func() {
		if fault := recover(); fault != nil {
			s.c.logger().Error("panic in handler", "panic", fault, "stack", string(debug.Stack()))
			err = &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
				Detail: "internal error; search the server log for the request ID"}
		}
	}()
	return work()
}

// extendWriteDeadline sets a write deadline once no more operations are accepted. Before that, the
// client is allowed to leave its results unread, because their number is bounded.
func (s *writeStream) extendWriteDeadline() {
	if s.intake.Err() != nil {
		_ = s.conn.SetWriteDeadline(time.Now().Add(s.h.opt.WriteTimeout))
	}
}

// sendResults sends a line for each result. If the server stops before it has read the whole
// request body, a final line gives the reason.
func (s *writeStream) sendResults() {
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
			lines += n
			if err != nil {
				c.logger().Warn("failed to read receipts", "err", err)
				last, end = true, &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
					Detail: "this node cannot read the next receipt; operations without a result may have been applied"}
			}
		}
		if end != nil {
			c.resp.out = s.h.appendEnd(c, c.resp.out, end, plainPoint(lines))
		}
		idle := r.count == 0 && r.failure == nil
		if ((idle || last || len(c.resp.out) >= streamFlushSize) && s.flushResults() != nil) || last {
			return
		}
		if idle {
			<-s.results.ready
		}
	}
}

func (s *writeStream) flushResults() error {
	c := s.c
	s.extendWriteDeadline()
	n, err := c.resp.w.Write(c.resp.out)
	c.usage.addBytes(n)
	c.resp.out, c.resp.lastWrite = c.resp.out[:0], time.Now()
	return cmp.Or(err, s.conn.Flush())
}

// appendReceipts appends receipts built from the ledger's entries, and returns how many it
// appended.
func (s *writeStream) appendReceipts(r streamResult) (n uint64, err error) {
	c := s.c
	// a lagging follower acknowledges writes before it applies them
	if s.h.backend.Reads.NextSeq() < r.first+r.count {
		ctx, cancel := context.WithTimeout(context.Background(), s.h.opt.RequestTimeout)
		defer cancel()
		if err := s.h.backend.Replica.Barrier(ctx); err != nil {
			return 0, err
		}
	}
	it, err := s.h.backend.Reads.Entries(ledger.EntriesOptions{From: r.first, KeysOnly: true})
	if err != nil {
		return 0, err
	}
	defer it.Close()
	for ; n < r.count; n++ {
		if !it.Next() {
			return n, cmp.Or(it.Err(), ledger.ErrVersionNotFound)
		}
		e := it.Entry()
		c.resp.out = appendReceipt(c.resp.out, &ledger.Receipt{FirstSeq: e.Seq, Time: e.Time, LeafHash: e.Leaf},
			e.Principal, e.Key, int(e.ValueSize), erasure.IsEnvelope(e.ContentType))
		if r.isReplayed {
			c.resp.out = append(bytes.TrimSuffix(c.resp.out, []byte("}\n")), `,"replayed":true}`+"\n"...)
		}
	}
	return n, nil
}
