package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
)

// Watches and streams stay open for as long as their clients want. The server therefore limits
// their number, applies the caller's rate limits while they run, and ends them at shutdown.

const mediaNDJSON = "application/x-ndjson"

// A concurrencyLimit caps the number of open requests of one kind. See quota.HasCapacity.
type concurrencyLimit struct {
	kind string // plural noun, for messages
	max  int

	mu     sync.Mutex
	open   atomic.Int64 // changed under mu
	openBy map[quota.Caller]int
}

// openGauges declares the metric of each kind of concurrencyLimit.
var openGauges = map[string]prometheus.GaugeOpts{
	"watches": {Name: "scribe_http_open_watches", Help: "Open watches."},
	"streams": {Name: "scribe_http_open_streams", Help: "Open write streams."},
	"backups": {Name: "scribe_http_open_backups", Help: "Backups being sent."},
}

func newConcurrencyLimit(kind string, maxOpen int, reg prometheus.Registerer) *concurrencyLimit {
	s := &concurrencyLimit{kind: kind, max: maxOpen, openBy: make(map[quota.Caller]int)}
	if reg != nil {
		gauge := openGauges[kind]
		gauge.Help += fmt.Sprintf(" The limit is %d.", maxOpen)
		reg.MustRegister(prometheus.NewGaugeFunc(gauge, func() float64 { return float64(s.open.Load()) }))
	}
	return s
}

func (s *concurrencyLimit) acquire(who quota.Caller) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !quota.HasCapacity(s.max, int(s.open.Load()), s.openBy[who]) {
		return overloaded(fmt.Sprintf("this node already has the maximum of %d open %s", s.max, s.kind))
	}
	s.open.Add(1)
	s.openBy[who]++
	return nil
}

func (s *concurrencyLimit) release(who quota.Caller) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open.Add(-1)
	s.openBy[who]--
	if s.openBy[who] == 0 {
		delete(s.openBy, who)
	}
}

func overloaded(detail string) *problem {
	return &problem{status: http.StatusServiceUnavailable, code: codeOverloaded, detail: detail}
}

// throttle charges n bytes and waits until the caller's rate limits allow more. It can be called
// from any goroutine of the request.
func (u *usage) throttle(ctx context.Context, n int) {
	now := time.Now()
	var wait time.Duration
	take := func(b *rateLimiter, who quota.Caller) {
		if b != nil {
			b.bytes.Take(now, who, int64(n))
			wait = max(wait, b.bytes.Wait(now, who))
		}
	}
	take(u.callers.address, u.address.id)
	take(u.callers.caller, u.caller.id)
	if wait > 0 {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		case <-u.closing.Done():
		}
	}
}

// appendFailure appends p as one line of a streaming response.
func appendFailure(dst []byte, p *problem) []byte {
	dst = fmt.Appendf(dst, `{"status":%d,"code":"%s","detail":`, p.status, p.code)
	dst = appendKeyFields(jsonenc.AppendString(dst, p.detail), p)
	return append(appendRetryFields(dst, p), "}\n"...)
}

// appendEnd appends the last line of a watch or stream, which gives the reason for ending and the
// point to resume from. For a stream, that is the number of operations with a result.
func (h streamHandler) appendEnd(c *call, dst []byte, err error, resume resumePoint) []byte {
	p := c.explain(problemOf(err, c.req.route.writes, false))
	c.resp.ending = true
	if h.closing.Err() == nil {
		c.logFailure(p, err)
	} else if errors.Is(p, ledger.ErrClosed) {
		p.detail = "the node is shutting down"
	}
	dst = appendFailure(dst, p)
	dst = dst[:len(dst)-len("}\n")]
	if resume.tagged {
		dst = jsonenc.AppendString(append(dst, `,"position":`...), resume.String())
	}
	return fmt.Appendf(dst, `,"resume":%d}`+"\n", resume.Size)
}
