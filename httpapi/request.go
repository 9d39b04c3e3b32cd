package httpapi

import (
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/logflow"
	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/request"
)

// requestInfo is the request being served, along with its route, its ID and its read deadlines.
type requestInfo struct {
	*http.Request
	conn  http.ResponseWriter // used only to set deadlines
	lease *lease
	opt   *Options

	route  *route
	rawKey string       // undecoded target after the route's prefix; the whole path if no route matched
	id     []byte       // request ID, printable ASCII
	start  time.Time    // when handling began
	addr   netip.Addr   // cached by clientAddr
	origin quota.Origin // set once the caller is known

	key []byte // scratch space, reused across requests
}

// Context returns a context that is done when the caller loses access, or when the client disconnects
// from a route without routeSpec.finishes. The first call allocates, so point reads and writes use
// Request.Context.
func (ri *requestInfo) Context() context.Context { return ri.lease.context(ri.clientContext()) }

// clientContext returns a context that is done once the request must stop for its client.
func (ri *requestInfo) clientContext() context.Context {
	if ri.lease.outlastsClose.Load() {
		return context.WithoutCancel(ri.Request.Context())
	}
	return ri.Request.Context()
}

// hasClientClosed reports whether the client has closed its connection, or only its sending side.
func (ri *requestInfo) hasClientClosed() bool { return ri.Request.Context().Err() != nil }

// outlastClose lets a response that has sent its status continue after its client has closed the
// connection. A client that has only closed its sending side can no longer be given a status, and
// would lose the rest. The response must send all that it reads, because only a failed write then
// shows that the client has gone. Contexts that were returned earlier still end with the client.
func (ri *requestInfo) outlastClose() {
	// HTTP/2 ends each request's body explicitly, so a canceled request has no client.
	if ri.ProtoMajor == 1 {
		ri.lease.outlastClose()
	}
}

// rawQuery returns the query string as it was sent.
func (ri *requestInfo) rawQuery() string {
	_, q := splitTarget(ri.Request)
	return q
}

// extendReadDeadline gives the client another BodyTimeout to send the next chunk of the body.
func (ri *requestInfo) extendReadDeadline() {
	_ = http.NewResponseController(ri.conn).SetReadDeadline(time.Now().Add(ri.opt.BodyTimeout))
}

// clearReadDeadline removes the read deadline. While the handler runs, net/http reads from the
// connection to detect a disconnect, and would mistake an expired deadline for one.
func (ri *requestInfo) clearReadDeadline() {
	_ = http.NewResponseController(ri.conn).SetReadDeadline(time.Time{})
}

// liftHeaderDeadline lets a handler run for longer than HeaderTimeout. An HTTP/1 request with a
// body keeps its deadline until the body has been read, because net/http reads a body that the
// handler ignores and would otherwise wait for it forever.
func (ri *requestInfo) liftHeaderDeadline() {
	if !ri.hasHTTP1Body() {
		ri.clearReadDeadline()
	}
}

func (ri *requestInfo) hasHTTP1Body() bool { return ri.ContentLength != 0 && ri.ProtoMajor < 2 }

// clientAddr returns the client's address. For requests from a trusted proxy, it is the address
// that the proxy reports.
func (ri *requestInfo) clientAddr() netip.Addr {
	if !ri.addr.IsValid() {
		// all sockets without an IP address count as one caller
		remote, _ := netip.ParseAddrPort(ri.RemoteAddr)
		ri.addr = request.ClientAddress(remote.Addr().Unmap().WithZone(""), ri.Header, ri.opt.TrustedProxies)
	}
	return ri.addr
}

// parseQuery parses the query string and drops the parameters that the route does not recognize.
func (ri *requestInfo) parseQuery() (query, error) {
	q, err := parseQuery(ri.rawQuery())
	q.params = slices.DeleteFunc(q.params, func(p param) bool { return !slices.Contains(ri.route.params, p.name) })
	return q, err
}

// beginWait prepares for a wait of unknown length, such as for the object store or the key store.
// If a read then takes long, lease.watchClient watches its connection.
func (ri *requestInfo) beginWait() {
	ri.liftHeaderDeadline() // Its expiry would look like a disconnect.
	ri.lease.hasWaited.Store(true)
}

// waitContext returns a context that ends with Context, or when RequestTimeout expires.
func (ri *requestInfo) waitContext() (context.Context, context.CancelFunc) {
	ri.beginWait()
	return context.WithTimeout(ri.withOrigin(ri.Context()), ri.opt.RequestTimeout)
}

// withOrigin returns a context whose work waits in the node's pools as part of this request.
func (ri *requestInfo) withOrigin(ctx context.Context) context.Context {
	return quota.WithOrigin(ctx, ri.origin)
}

// deadlineContext returns the context for a write or a read barrier.
func (ri *requestInfo) deadlineContext() deadlineOnlyContext {
	return deadlineOnlyContext{Context: ri.Request.Context(), deadline: time.Now().Add(ri.opt.RequestTimeout), origin: ri.origin}
}

func (ri *requestInfo) shortWaitContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(ri.deadlineContext(), min(leaderWaitTimeout, ri.opt.RequestTimeout))
}

// interruptRead aborts a pending read of the body. It can be called from any goroutine.
func (ri *requestInfo) interruptRead() {
	_ = http.NewResponseController(ri.conn).SetReadDeadline(time.Unix(1, 0))
}

// deadlineOnlyContext is a context with a deadline that the node enforces itself. It is never done.
// A write or read barrier completes even if its client disconnects, so a timer and cancellation
// would be wasted work.
type deadlineOnlyContext struct {
	context.Context // the request's context, for its values
	deadline        time.Time
	origin          quota.Origin
}

// Value implements context.Context. It has the effect of quota.WithOrigin, without an allocation.
func (c deadlineOnlyContext) Value(key any) any {
	if key == (quota.OriginKey{}) {
		return c.origin
	}
	return c.Context.Value(key)
}

// Done implements context.Context.
func (deadlineOnlyContext) Done() <-chan struct{} { return nil }

// Err implements context.Context.
func (deadlineOnlyContext) Err() error { return nil }

// Deadline implements context.Context.
func (u deadlineOnlyContext) Deadline() (time.Time, bool) { return u.deadline, true }

const (
	// The number of lines per second that requests can log at each level, after an initial burst.
	anonymousLogRate     = 1
	authenticatedLogRate = 10
	// maxTraceparent is the length of the longest Traceparent header that is logged. The current
	// version of the header has 55 bytes.
	maxTraceparent = 128
)

// requestLogs limits the log lines that requests cause. Anonymous callers have their own allowance,
// so that they cannot suppress the lines about other requests.
type requestLogs struct{ anonymous, authenticated *logflow.Limiter }

func newRequestLogs(opt *Options) requestLogs {
	newLimiter := func(caller string, perSecond int) *logflow.Limiter {
		l := logflow.NewLimiter(opt.Logger, caller+" requests", perSecond)
		if opt.Registerer != nil {
			opt.Registerer.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
				Name:        "scribe_http_log_suppressed_total",
				Help:        "Log lines suppressed by the log rate limit, for anonymous or authenticated requests.",
				ConstLabels: prometheus.Labels{"caller": caller}}, func() float64 { return float64(l.Suppressed()) }))
		}
		return l
	}
	return requestLogs{newLimiter("anonymous", anonymousLogRate), newLimiter("authenticated", authenticatedLogRate)}
}

// reportSuppressed logs the number of suppressed lines that have not been reported yet.
func (l requestLogs) reportSuppressed() {
	l.anonymous.Report()
	l.authenticated.Report()
}

// logger returns a rate-limited logger with attributes that identify the request. It is built on
// demand because most requests log nothing.
func (c *call) logger() *slog.Logger {
	if c.auth.principal == nil {
		return c.withRequestAttrs(c.logs.anonymous.Logger())
	}
	return c.withRequestAttrs(c.logs.authenticated.Logger())
}

// traceLogger returns the logger for the debug line of each request. The logger never suppresses
// the line of a request that was allowed to use the ledger.
func (c *call) traceLogger() *slog.Logger {
	if c.auth.principal == nil && (c.rejected || c.req.route.public) {
		return c.logger()
	}
	return c.withRequestAttrs(c.req.opt.Logger)
}

func (c *call) withRequestAttrs(l *slog.Logger) *slog.Logger {
	l = l.With("request_id", access.Redact(string(c.req.id)), "method", c.req.route.method, "route", c.req.route.class.String())
	if c.auth.principal != nil {
		l = l.With("principal", c.auth.principal.Name)
	}
	if parent := c.req.Header.Get("Traceparent"); parent != "" && len(parent) <= maxTraceparent {
		l = l.With("traceparent", access.Redact(parent))
	}
	return l
}
