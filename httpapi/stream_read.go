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
	// streamOpBytes is the memory overhead of an operation, both as decoded and in its command.
	streamOpBytes = 256
	// lingerTimeout is how long a client may be idle after its last result before the connection is
	// closed.
	lingerTimeout = 250 * time.Millisecond
)

// A streamChunk holds the operations that became complete in one read of the body.
type streamChunk struct {
	ops    []request.StreamOp
	memory int64
	claim  *quota.Claim
	end    error // why the body cannot be read further; set only on a final, empty chunk
}

// readLoop runs the reader.
func (s *writeStream) readLoop() {
	body := bodyBuffer{s: s, claim: s.newClaim()}
	err := s.runRecovered(body.readAll)
	body.buf = nil
	body.claim.Release()
	if err != nil {
		s.chunks <- &streamChunk{end: err, claim: body.claim}
	}
	close(s.chunks)
	if err != nil {
		s.discardBody()
	}
}

// discardBody discards the rest of the body. Otherwise a client that sends everything before it
// reads would never reach its results.
func (s *writeStream) discardBody() {
	buf := make([]byte, bodyChunkSize)
	for {
		at := s.finishedAt.Load()
		if (at != nil && time.Since(*at) > s.h.opt.BodyTimeout) || s.c.lease.err() != nil {
			return
		}
		s.extendReadDeadline(s.h.opt.BodyTimeout)
		if _, err := s.c.req.Body.Read(buf); err != nil {
			return
		}
	}
}

// extendReadDeadline gives the client d to send more data. After the last result, it allows only
// lingerTimeout, and after the caller has lost access, no time at all.
func (s *writeStream) extendReadDeadline(d time.Duration) {
	_ = s.conn.SetReadDeadline(time.Now().Add(d))
	if s.finishedAt.Load() != nil {
		_ = s.conn.SetReadDeadline(time.Now().Add(lingerTimeout))
	}
	if s.c.lease.err() != nil {
		s.c.req.interruptRead()
	}
}

// releaseChunk releases the memory of p.
func (s *writeStream) releaseChunk(p *streamChunk) {
	p.claim.Release()
	s.ahead.Release(min(p.memory, maxStreamAhead))
}

// bodyBuffer holds the start of an operation that has not fully arrived.
type bodyBuffer struct {
	s         *writeStream
	buf       []byte
	claim     *quota.Claim  // an upload claim for cap(buf), while that exceeds bodyChunkSize
	renewAt   int           // length of buf at which the deadline is renewed
	remaining time.Duration // time remaining; only time spent waiting for the client counts
}

// readAll passes all operations in the body to the committer. It returns nil if the body ended
// normally.
func (b *bodyBuffer) readAll() error {
	s := b.s
	b.buf = make([]byte, 0, bodyChunkSize)
	for s.intake.Err() == nil {
		if err := b.growIfFull(); err != nil {
			return err
		}
		readErr := b.readOnce()
		if b.claim.Evicted() {
			return budgetExhausted()
		}
		n, ops, malformed := s.splitter.CompletePrefix(b.buf, readErr == io.EOF)
		if err := cmp.Or(b.emitChunk(n, ops), malformed); err != nil {
			return err
		}
		switch {
		case readErr == io.EOF:
			return nil
		case readErr != nil:
			p := bodyError(readErr)
			p.detail = "the request body timed out or is malformed"
			return p
		}
	}
	return ledger.ErrClosed
}

// readOnce performs one read. A client may be idle between operations, but within an operation the
// usual body timeout applies.
func (b *bodyBuffer) readOnce() error {
	s, have := b.s, len(b.buf)
	if have == 0 {
		b.remaining = b.s.h.opt.IdleTimeout
	} else if have >= b.renewAt {
		b.remaining, b.renewAt = b.s.h.opt.BodyTimeout, have+bodyChunkSize
	}
	begun := time.Now()
	s.extendReadDeadline(b.remaining)
	if b.claim.Evicted() { // the new deadline may have overridden interruptRead
		return budgetExhausted()
	}
	n, err := s.c.req.Body.Read(b.buf[have:min(cap(b.buf), have+bodyChunkSize)])
	// in HTTP/2, the deadline would end the body during a wait for the committer or the rate limit
	s.c.req.clearReadDeadline()
	b.buf, b.remaining = b.buf[:have+n], b.remaining-time.Since(begun)
	s.c.usage.throttle(s.intake, n)
	return err
}

// growIfFull doubles the buffer if a single operation fills it.
func (b *bodyBuffer) growIfFull() error {
	if len(b.buf) < cap(b.buf) {
		return nil
	}
	opt := b.s.h.opt
	if len(b.buf) >= opt.MaxBatchBytes {
		return &problem{status: http.StatusRequestEntityTooLarge, code: codeValueTooLarge,
			detail: fmt.Sprintf("a stream operation must be at most %d bytes", opt.MaxBatchBytes)}
	}
	size := min(2*cap(b.buf), opt.MaxBatchBytes)
	b.claim.BeginUpload(b.s.c.req.interruptRead)
	if !b.claim.Grow(b.s.intake, int64(size)-b.reservedBytes()) {
		return budgetExhausted()
	}
	b.buf = append(make([]byte, 0, size), b.buf...)
	return nil
}

// reservedBytes returns the memory that the buffer has reserved. Buffers that have not grown
// reserve none, because MaxStreams bounds them.
func (b *bodyBuffer) reservedBytes() int64 {
	if cap(b.buf) <= bodyChunkSize {
		return 0
	}
	return int64(cap(b.buf))
}

// emitChunk passes the first n bytes, which hold at most ops operations, to the committer. It
// blocks while the committer is behind.
func (b *bodyBuffer) emitChunk(n, ops int) error {
	if n == 0 {
		return nil
	}
	s := b.s
	p := &streamChunk{memory: int64(n + ops*streamOpBytes), claim: b.claim}
	if s.ahead.Acquire(s.intake, min(p.memory, maxStreamAhead)) != nil {
		return ledger.ErrClosed
	}
	if !p.claim.Grow(s.intake, p.memory-b.reservedBytes()) || !p.claim.EndUpload() {
		s.releaseChunk(p)
		return budgetExhausted()
	}
	b.claim = b.s.newClaim()
	whole, rest := b.buf[:n], b.buf[n:]
	if cap(b.buf) > bodyChunkSize { // hand over a large buffer instead of copying it
		b.buf = make([]byte, 0, bodyChunkSize)
	} else {
		whole = bytes.Clone(whole)
	}
	b.buf, b.renewAt = append(b.buf[:0], rest...), 0
	p.ops = s.splitter.Decode(make([]request.StreamOp, 0, ops), whole)
	limits := b.s.h.opt.requestLimits()
	var barrier sharedBarrier
	for i := range p.ops {
		if op := &p.ops[i]; op.Rejected == nil {
			op.Rejected = s.admitOp(&op.Op, limits, &barrier)
		}
		if barrier.err != nil {
			// The stream must end here, because later operations would overtake this one's retry.
			p.ops = p.ops[:i]
			break
		}
	}
	s.chunks <- p
	return barrier.err
}

// admitOp gives op the stream's default subject and validates it. It returns an error for an op
// that would otherwise fail the command that it shares with its neighbors.
func (s *writeStream) admitOp(op *ledger.WriteOp, limits request.Limits, barrier *sharedBarrier) error {
	s.subject.applyTo(op)
	err := cmp.Or(limits.Check(op), s.c.auth.checkWritable(op.Key), s.c.auth.checkOpen(op, barrier), s.c.auth.restrictOp(op, 0))
	if err == nil && op.Subject != "" {
		_, err = s.h.backend.subjectKeys()
	}
	return err
}

// newClaim returns an empty claim for a part of the stream's body.
func (s *writeStream) newClaim() *quota.Claim {
	claim := s.h.budget.Claim()
	claim.SetCaller(s.c.req.origin.Caller)
	return &claim
}
