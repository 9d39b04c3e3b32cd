package httpapi

import (
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/logflow"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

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
				Name: "scribe_http_log_suppressed_total", Help: "Log lines about requests that were suppressed by the rate limit.",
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
