package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/ledger"
)

// Watches and streams last as long as their clients like. So they are counted, they are held to their callers' rates while they go on,
// and a server that shuts down ends them.

const mediaNDJSON = "application/x-ndjson"

// seats bound how many requests of one kind are open.
type seats struct {
	kind string // in the plural
	most int
	open atomic.Int64
}

func newSeats(kind string, most int, reg prometheus.Registerer) *seats {
	s := &seats{kind: kind, most: most}
	if reg != nil {
		reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "scribe_http_open_" + kind,
			Help: fmt.Sprintf("Open %s, of at most %d.", kind, most)}, func() float64 { return float64(s.open.Load()) }))
	}
	return s
}

func (s *seats) take() error {
	if s.open.Add(1) > int64(s.most) {
		s.leave()
		return overloaded(fmt.Sprintf("%d %s are open on this node already", s.most, s.kind))
	}
	return nil
}

func (s *seats) leave() { s.open.Add(-1) }

func overloaded(detail string) *problem {
	return &problem{status: http.StatusServiceUnavailable, code: codeOverloaded, detail: detail}
}

// throttle charges n bytes, and waits until the rates of the caller allow more. Any goroutine of the request may call it.
func (u *usage) throttle(ctx context.Context, n int) {
	now := time.Now()
	var wait time.Duration
	take := func(b *bounds, who quota.Caller) {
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

// appendFailure appends a problem as a line of an answer that is under way.
func appendFailure(dst []byte, p *problem) []byte {
	dst = fmt.Appendf(dst, `{"status":%d,"code":"%s","detail":`, p.status, p.code)
	return append(appendString(dst, p.detail), "}\n"...)
}

// appendEnd appends the last line of a watch or a stream: why it ends, and where its client goes on.
func (h streamHandler) appendEnd(c *call, dst []byte, err error, resume uint64) []byte {
	p := problemOf(err, c.req.route.writes, false)
	if h.closing.Err() == nil {
		c.logFailure(p, err)
	} else if errors.Is(err, ledger.ErrClosed) {
		p.detail = "the node is shutting down"
	}
	dst = appendFailure(dst, p)
	return fmt.Appendf(dst[:len(dst)-len("}\n")], `,"resume":%d}`+"\n", resume)
}
