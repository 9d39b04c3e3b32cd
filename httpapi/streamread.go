package httpapi

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// streamOpBytes is the memory of an operation beside its bytes, as it is read and in its command.
	streamOpBytes = 256
	// lingerPause is how long a client that has its last answer may be silent before the connection is closed.
	lingerPause = 250 * time.Millisecond
)

// piece is the operations that one read of the body has completed.
type piece struct {
	ops    []request.StreamOp
	memory int64
	held   *quota.Claim
	end    error // why the body cannot be read further; such a piece is the last one, and empty
}

// read is the reader of a stream.
func (s *streaming) read() {
	body := bodyBuffer{s: s, held: new(s.h.budget.Claim())}
	err := s.guarded(body.readAll)
	body.buf = nil
	body.held.Release()
	if err != nil {
		s.pieces <- &piece{end: err, held: body.held}
	}
	close(s.pieces)
	if err != nil {
		s.linger()
	}
}

// linger throws away what the client still sends. One that sends all before it reads would else never get to its answers.
func (s *streaming) linger() {
	buf := make([]byte, bodyPiece)
	for {
		at := s.answered.Load()
		if at != nil && time.Since(*at) > s.h.opt.BodyTimeout {
			return
		}
		s.extendRead(s.h.opt.BodyTimeout)
		if _, err := s.c.req.Body.Read(buf); err != nil {
			return
		}
	}
}

// extendRead gives the client time to send more, but little once it has its last answer.
func (s *streaming) extendRead(d time.Duration) {
	_ = s.conn.SetReadDeadline(time.Now().Add(d))
	if s.answered.Load() != nil {
		_ = s.conn.SetReadDeadline(time.Now().Add(lingerPause))
	}
}

// release gives back the memory of a piece.
func (s *streaming) release(p *piece) {
	p.held.Release()
	s.ahead.Release(min(p.memory, maxStreamAhead))
}

// bodyBuffer has the beginning of the operation that is on its way.
type bodyBuffer struct {
	s    *streaming
	buf  []byte
	held *quota.Claim  // an upload of cap(buf), while buf is larger than bodyPiece
	due  int           // length of buf at which the client gets more time
	left time.Duration // of that time; only the wait for the client counts
}

// readAll passes on all operations of the body. nil says that it has ended well.
func (b *bodyBuffer) readAll() error {
	s := b.s
	b.buf = make([]byte, 0, bodyPiece)
	for s.intake.Err() == nil {
		if err := b.makeRoom(); err != nil {
			return err
		}
		readErr := b.fill()
		if b.held.Evicted() {
			return noRoom()
		}
		n, ops, malformed := s.cut.Whole(b.buf, readErr == io.EOF)
		if err := cmp.Or(b.pass(n, ops), malformed); err != nil {
			return err
		}
		switch {
		case readErr == io.EOF:
			return nil
		case readErr != nil:
			p := bodyError(readErr)
			p.detail = "the body stopped coming, or is malformed"
			return p
		}
	}
	return ledger.ErrClosed
}

// fill reads once. A client may pause between operations; within one it has to get on as with any body.
func (b *bodyBuffer) fill() error {
	s, have := b.s, len(b.buf)
	if have == 0 {
		b.left = b.s.h.opt.IdleTimeout
	} else if have >= b.due {
		b.left, b.due = b.s.h.opt.BodyTimeout, have+bodyPiece
	}
	begun := time.Now()
	s.extendRead(b.left)
	if b.held.Evicted() { // the new deadline may have undone the interruption
		return noRoom()
	}
	n, err := s.c.req.Body.Read(b.buf[have:min(cap(b.buf), have+bodyPiece)])
	s.c.req.clearReadDeadline() // in HTTP/2 the deadline would end the body while the reader waits for the committer, or for the caller's rate
	b.buf, b.left = b.buf[:have+n], b.left-time.Since(begun)
	s.c.usage.throttle(s.intake, n)
	return err
}

// makeRoom doubles a buffer that one operation fills.
func (b *bodyBuffer) makeRoom() error {
	if len(b.buf) < cap(b.buf) {
		return nil
	}
	opt := b.s.h.opt
	if len(b.buf) >= opt.MaxBatchBytes {
		return &problem{status: http.StatusRequestEntityTooLarge, code: codeValueTooLarge,
			detail: fmt.Sprintf("an operation of a stream takes at most %d bytes", opt.MaxBatchBytes)}
	}
	size := min(2*cap(b.buf), opt.MaxBatchBytes)
	b.held.BeginUpload(b.s.c.req.interruptRead)
	if !b.held.Grow(b.s.intake, int64(size)-b.charged()) {
		return noRoom()
	}
	b.buf = append(make([]byte, 0, size), b.buf...)
	return nil
}

// charged is what the buffer has of the budget. Seats bound those that have not grown.
func (b *bodyBuffer) charged() int64 {
	if cap(b.buf) <= bodyPiece {
		return 0
	}
	return int64(cap(b.buf))
}

// pass gives the committer the first n bytes, which have at most so many operations. It waits while the committer is behind.
func (b *bodyBuffer) pass(n, ops int) error {
	if n == 0 {
		return nil
	}
	s := b.s
	p := &piece{memory: int64(n + ops*streamOpBytes), held: b.held}
	if s.ahead.Acquire(s.intake, min(p.memory, maxStreamAhead)) != nil {
		return ledger.ErrClosed
	}
	if !p.held.Grow(s.intake, p.memory-b.charged()) || !p.held.EndUpload() {
		s.release(p)
		return noRoom()
	}
	b.held = new(b.s.h.budget.Claim())
	whole, rest := b.buf[:n], b.buf[n:]
	if cap(b.buf) > bodyPiece { // a large buffer goes with its operation
		b.buf = make([]byte, 0, bodyPiece)
	} else {
		whole = bytes.Clone(whole)
	}
	b.buf, b.due = append(b.buf[:0], rest...), 0
	p.ops = s.cut.Decode(make([]request.StreamOp, 0, ops), whole)
	limits := b.s.h.opt.limits()
	for i := range p.ops {
		if op := &p.ops[i]; op.Refused == nil {
			op.Refused = cmp.Or(limits.Check(&op.Op), s.c.auth.checkWritable(op.Key))
		}
	}
	s.pieces <- p
	return nil
}
