package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"
)

// Op is a kind of request to a Mem.
type Op uint8

// Request kinds.
const (
	OpPut Op = iota + 1
	OpReplace
	OpBegin // starts a multipart upload
	OpPart
	OpComplete
	OpGet
	OpHead
	OpList
	OpDelete
	OpUploads
	OpAbort
	opEnd
)

// opNames is read-only.
var opNames = [opEnd]string{
	OpPut: "put", OpReplace: "replace", OpBegin: "begin upload", OpPart: "upload part", OpComplete: "complete upload",
	OpGet: "get", OpHead: "head", OpList: "list", OpDelete: "delete", OpUploads: "list uploads", OpAbort: "abort upload",
}

func (o Op) String() string {
	if o > 0 && o < opEnd {
		return opNames[o]
	}
	return fmt.Sprintf("operation %d", uint8(o))
}

// Request describes a request that a Mem is about to serve.
type Request struct {
	N        int64 // number of earlier requests
	Op       Op
	Key      string // key or prefix
	Off, Len int64  // range of a Get or part; Len is the size of a Put
}

// FaultKind is a kind of injected fault.
type FaultKind uint8

// Fault kinds.
const (
	NoFault    FaultKind = iota
	Overloaded           // 503 SlowDown; no effect
	Stalled              // times out; no effect
	AnswerLost           // takes effect, but the caller sees a timeout
	Slow                 // bodies arrive at Fault.BytesPerSecond
	Cut                  // truncates a body after Fault.At bytes; a put has no effect
	Flipped              // flips bit Fault.At, modulo the body length; a put is rejected
	Refused              // 403; no effect
	faultKinds           // number of kinds
)

// Fault is the fault to inject into a request. The zero value injects none.
type Fault struct {
	Kind           FaultKind
	Delay          time.Duration // initial delay, for any kind
	RetryAfter     time.Duration // for Overloaded
	At             int64         // for Cut and Flipped
	BytesPerSecond int64         // for Slow; default 10,240
}

// FaultMix gives the probability of each fault kind. The probabilities must sum to at most 1.
type FaultMix struct {
	Overloaded, Stalled, AnswerLost, Slow, Cut, Flipped, Refused float64
	// maximum random delay per request
	MaxDelay time.Duration
}

// Draw returns a function for MemOptions.Faults. Its results depend only on the seed and the order
// of requests.
func (x FaultMix) Draw(seed uint64) func(Request) Fault {
	r := rand.New(rand.NewPCG(seed, 0x7469657200000000))
	shares := [faultKinds]float64{
		Overloaded: x.Overloaded, Stalled: x.Stalled, AnswerLost: x.AnswerLost, Slow: x.Slow, Cut: x.Cut,
		Flipped: x.Flipped, Refused: x.Refused,
	}
	return func(q Request) Fault {
		var f Fault
		if x.MaxDelay > 0 {
			f.Delay = time.Duration(r.Int64N(int64(x.MaxDelay) + 1))
		}
		at := r.Float64()
		for kind, share := range shares {
			if at < share {
				f.Kind = FaultKind(kind)
				break
			}
			at -= share
		}
		f.At = r.Int64N(1 << 20)
		if f.Kind == Cut && q.Len > 0 {
			f.At %= q.Len
		}
		return f
	}
}

// errOverloaded is the cause of an injected 503.
var errOverloaded = errors.New("503 SlowDown")

// serveRequest numbers and counts a valid request, applies its fault, and runs work with mu held.
func (m *Mem) serveRequest(ctx context.Context, q Request, invalid error, work func() error) (Fault, error) {
	op := q.Op.String()
	if invalid != nil {
		return Fault{}, permanentError(op, q.Key, invalid)
	}
	m.mu.Lock()
	q.N = m.requests
	m.requests++
	m.counts[q.Op]++
	var f Fault
	if m.opts.Faults != nil {
		f = m.opts.Faults(q)
	}
	m.mu.Unlock()
	if f.Kind == Stalled {
		f.Delay = m.opts.Timeout
	}
	if f.Delay > 0 {
		if err := m.opts.Sleep(ctx, min(f.Delay, m.opts.Timeout)); err != nil {
			return f, ContextError(op, q.Key, err)
		}
	}
	if f.Delay >= m.opts.Timeout {
		return f, ContextError(op, q.Key, context.DeadlineExceeded)
	}
	if err := ctx.Err(); err != nil {
		return f, ContextError(op, q.Key, err)
	}
	if err := f.rejectionError(q); err != nil {
		return f, err
	}
	m.mu.Lock()
	err := work()
	m.mu.Unlock()
	switch {
	case f.Kind == AnswerLost:
		return f, ContextError(op, q.Key, context.DeadlineExceeded)
	case err != nil:
		return f, permanentError(op, q.Key, err)
	}
	return f, nil
}

// rejectionError returns the error for a request that the fault prevents from taking effect, or
// nil.
func (f Fault) rejectionError(q Request) error {
	e := &Error{Op: q.Op.String(), Key: q.Key, Temporary: true}
	sends := q.Op == OpPut || q.Op == OpReplace || q.Op == OpPart
	switch {
	case f.Kind == Overloaded:
		e.RetryAfter, e.Err = f.RetryAfter, errOverloaded
	case f.Kind == Refused:
		e.Temporary, e.Err = false, ErrAccessDenied
	case f.Kind == Cut && sends:
		e.Err = io.ErrUnexpectedEOF
	case f.Kind == Flipped && sends:
		e.Err = ErrMismatch
	default:
		return nil
	}
	return e
}

// injectBodyFault wraps r's body to apply f, if f is a body fault.
func (m *Mem) injectBodyFault(ctx context.Context, r *Reader, f Fault) {
	if f.Kind != Slow && f.Kind != Cut && f.Kind != Flipped {
		return
	}
	x := r.ReadCloser.(*exactReader)
	b := &faultyBody{ctx: ctx, mem: m, body: x.body, fault: f}
	if b.fault.BytesPerSecond <= 0 {
		b.fault.BytesPerSecond = 10 << 10
	}
	if r.Length > 0 {
		b.flip = f.At % (r.Length * 8)
	}
	x.body = b
}

// faultyBody is a response body with an injected fault.
type faultyBody struct {
	ctx   context.Context
	mem   *Mem
	body  io.ReadCloser
	fault Fault
	flip  int64 // index of the bit to flip
	off   int64 // bytes returned so far
}

func (b *faultyBody) Read(p []byte) (int, error) {
	switch b.fault.Kind {
	case Cut:
		if b.off >= b.fault.At {
			return 0, io.EOF
		}
		p = p[:min(int64(len(p)), b.fault.At-b.off)]
	case Slow:
		p = p[:min(len(p), 64<<10)]
	}
	n, err := b.body.Read(p)
	if at := b.flip/8 - b.off; b.fault.Kind == Flipped && at >= 0 && at < int64(n) {
		p[at] ^= 1 << (b.flip % 8)
	}
	b.off += int64(n)
	if b.fault.Kind == Slow && n > 0 {
		d := time.Duration(int64(n) * int64(time.Second) / b.fault.BytesPerSecond)
		if serr := b.mem.opts.Sleep(b.ctx, d); serr != nil {
			return 0, ContextError("get", "", serr)
		}
	}
	return n, err
}

func (b *faultyBody) Close() error { return b.body.Close() }
