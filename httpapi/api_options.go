package httpapi

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"net/http"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Options configures an API. A zero field selects the documented default.
type Options struct {
	// SharedSettings holds, by name, the settings that should be the same on all members. /health shows
	// them to operators.
	SharedSettings map[string]string
	// FailingJobs reports the failing background work of the process around the backend. It may be nil.
	FailingJobs func() []nodeapi.ConditionReport

	// Backend returns the node to serve. It is called once per request, so that a read barrier and
	// the read after it use the same node even if the node is replaced in between. It is required.
	Backend func() *Backend
	// Logger receives log output. By default, output is discarded.
	Logger *slog.Logger
	// Registerer receives this package's metrics (scribe_http_…), and Gatherer supplies
	// /metrics/prometheus. They are usually the same registry. If both are nil, the API creates its
	// own.
	Registerer prometheus.Registerer
	Gatherer   prometheus.Gatherer
	// Version is shown only at /.
	Version string
	// Region is the node's region, if any. It is reported in /health and X-Scribe-Region.
	Region string
	// IsBusy reports whether the node is short of CPU time, for X-Scribe-Busy. By default, it never is.
	IsBusy func() bool
	// Access reports how the node's ports are protected, for /health. By default, nothing is
	// reported.
	Access func() Access
	// Debug supplies /v1/admin/debug. By default, only profiles are available.
	Debug *diag.Recorder
	// Console returns the handler for /ui or a path under it, or nil if there is no such file. By
	// default, there is no web console.
	Console func(path string) http.Handler
	// Diagnose returns the body of /cluster/diagnosis for the node self. It reads the status routes
	// of that node and of the other members through relay. By default, the route responds with 404.
	Diagnose func(ctx context.Context, relay Relay, self uint64) any
	// KeyService serves /health?probe_keys=1. By default, that parameter has no effect.
	KeyService KeyService

	// MaxKeyBytes is the maximum key length. The default and upper limit are ledger.MaxKeyBytes.
	MaxKeyBytes int
	// MaxValueBytes is the maximum value size. The default is ledger.MaxValueBytes, and the upper
	// limit is ledger.MaxValueBytesLimit.
	MaxValueBytes int
	// MaxBatchOps and MaxBatchBytes limit the number of operations and the body size of a batch.
	// The defaults and upper limits are ledger.MaxBatchOps and ledger.MaxBatchBytes.
	MaxBatchOps   int
	MaxBatchBytes int
	// MaxInflightBytes limits the total memory for request bodies, pages and large values. The
	// default is 256 MiB. See package quota for how requests share it.
	MaxInflightBytes int64
	// MaxRequestMemory limits what one request may expand to: the index rows of a write, or an
	// evidence document. By default, only their fixed limits apply.
	MaxRequestMemory int64
	// MaxPageBytes is the size at which a JSON page ends before reaching its entry limit. The
	// default is 8 MiB. A page always includes its first entry, regardless of size.
	MaxPageBytes int
	// MaxHeaderBytes limits the request line and headers. The default of 64 KiB fits the longest
	// key twice, with every byte percent-encoded.
	MaxHeaderBytes int
	// MaxWatches and MaxStreams limit the number of open watches and write streams. The defaults
	// are 10,000 and 1,000.
	MaxWatches, MaxStreams int
	// MaxQueuedScans is the number of scans waiting for a turn at which new ones are rejected. The
	// default is 16,384.
	MaxQueuedScans int
	// IdempotencyRetention is how long the ledger remembers the idempotency key of a write that this
	// API accepts. The default is 24 hours, and the upper limit is a year.
	IdempotencyRetention time.Duration

	// CallerRates applies to each access key, and to each address that sends anonymous requests.
	// AddressRates applies to each address, across all access keys. By default there are no limits.
	CallerRates, AddressRates Rates
	// TrustedProxies lists the proxies whose X-Forwarded-For header is trusted.
	TrustedProxies []netip.Prefix
	// Origins lists the web origins that are allowed to use the API. "*" allows all.
	Origins []string
	// Hosts restricts the Host of requests while the ledger is unprotected. Setting it also
	// prevents web pages from embedding responses, unless their origin is listed in Origins. By
	// default, any Host is accepted.
	Hosts *HostPolicy
	// Audit is called for rejected requests and administrative operations. It must not block.
	Audit func(AuditEvent)
	// ReadLog records the responses that carry values. By default, they are not recorded.
	ReadLog ReadLog
	// Trace decides whether to trace a request, given its traceparent header, which may be empty or
	// malformed. It returns nil, or a function that receives the request when it has ended. Neither
	// function may block, and Trace must not keep the header. Probes, scrapes, watches and requests
	// that are not admitted are never recorded. By default, no request is traced.
	Trace func(traceparent string) (record func(timeline.Request))

	BudgetWait     time.Duration // maximum wait for memory under MaxInflightBytes; default 0.9 s
	BodyTimeout    time.Duration // per 64 KiB of a request body after the first; default 10 s
	WriteTimeout   time.Duration // per 256 KiB of a response; default 30 s
	RequestTimeout time.Duration // for a write to commit and for a read barrier; default 30 s
	HeaderTimeout  time.Duration // for the headers and the first 64 KiB of the body; default 10 s
	IdleTimeout    time.Duration // between requests, and between stream operations; default 2 min
	Heartbeat      time.Duration // interval between watch heartbeats; default and maximum 10 s

	thresholds *threshold.Set // lowered in tests
}

// Access describes how the node's ports are protected.
type Access struct {
	Open    string      // describes the ports that require no authentication, if any
	Client  Certificate // presented to clients
	Cluster Certificate // presented to other members
	Audit   string      // why the audit trail has gaps, if it does
	ReadLog string      // why the read log cannot be written, if it cannot
}

// Certificate describes a TLS certificate that the node presents.
type Certificate struct {
	Expires time.Time         // zero if TLS is not in use
	Problem string            // set if the certificate has expired or expires soon
	Code    nodeapi.Condition // the code of Problem
}

// withDefaults returns o with defaults filled in and each limit capped at its maximum.
func (o Options) withDefaults() Options {
	if o.Debug == nil {
		o.Debug = diag.NewRecorder()
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Access == nil {
		o.Access = func() Access { return Access{} }
	}
	if o.Registerer == nil && o.Gatherer == nil {
		own := prometheus.NewRegistry()
		o.Registerer, o.Gatherer = own, own
	}
	if o.Gatherer == nil {
		o.Gatherer = prometheus.Gatherers{}
	}
	o.MaxKeyBytes = clampOption(o.MaxKeyBytes, ledger.MaxKeyBytes, ledger.MaxKeyBytes)
	o.MaxValueBytes = clampOption(o.MaxValueBytes, ledger.MaxValueBytes, ledger.MaxValueBytesLimit)
	o.MaxBatchOps = clampOption(o.MaxBatchOps, ledger.MaxBatchOps, ledger.MaxBatchOps)
	o.MaxBatchBytes = clampOption(o.MaxBatchBytes, ledger.MaxBatchBytes, ledger.MaxBatchBytes)
	o.MaxInflightBytes = clampOption(o.MaxInflightBytes, 256<<20, 1<<62)
	o.MaxPageBytes = clampOption(o.MaxPageBytes, 8<<20, 1<<30)
	o.MaxHeaderBytes = clampOption(o.MaxHeaderBytes, 64<<10, 16<<20)
	o.BudgetWait = clampOption(o.BudgetWait, 900*time.Millisecond, time.Minute)
	o.BodyTimeout = clampOption(o.BodyTimeout, 10*time.Second, time.Hour)
	o.WriteTimeout = clampOption(o.WriteTimeout, 30*time.Second, time.Hour)
	o.RequestTimeout = clampOption(o.RequestTimeout, 30*time.Second, time.Hour)
	o.HeaderTimeout = clampOption(o.HeaderTimeout, 10*time.Second, time.Hour)
	o.IdleTimeout = clampOption(o.IdleTimeout, 2*time.Minute, 24*time.Hour)
	o.Heartbeat = clampOption(o.Heartbeat, 10*time.Second, 10*time.Second)
	o.IdempotencyRetention = clampOption(o.IdempotencyRetention, 24*time.Hour, 366*24*time.Hour)
	o.MaxWatches = clampOption(o.MaxWatches, 10_000, math.MaxInt32)
	o.MaxQueuedScans = clampOption(o.MaxQueuedScans, 16<<10, math.MaxInt32)
	o.MaxStreams = clampOption(o.MaxStreams, 1_000, math.MaxInt32)
	return o
}

// clampOption returns v, or def if v is not positive, capped at upper.
func clampOption[T int | int64 | time.Duration](v, def, upper T) T {
	if v <= 0 {
		v = def
	}
	return min(v, upper)
}

// Server returns an http.Server for the API that enforces all limits in Options. The caller sets
// its Addr or passes it a listener.
//
// The server has no WriteTimeout, and its ReadTimeout is cleared after the headers and the first
// chunk of the body. Those timeouts cover a whole request, so they would end a long upload or
// stream that is making progress. The API sets a deadline for each further chunk instead.
func (a *API) Server() *http.Server {
	s := &http.Server{
		Handler:        a,
		ReadTimeout:    a.opt.HeaderTimeout,
		IdleTimeout:    a.opt.IdleTimeout,
		MaxHeaderBytes: a.opt.MaxHeaderBytes,
		ErrorLog:       slog.NewLogLogger(a.logs.anonymous.Logger().Handler(), slog.LevelDebug),
		// An HTTP/2 stream's write deadline cannot end the stream while the client reads nothing
		// from the connection.
		HTTP2: &http.HTTP2Config{WriteByteTimeout: a.opt.WriteTimeout},
	}
	s.RegisterOnShutdown(a.cancelClosing)
	s.RegisterOnShutdown(a.scans.close)
	s.RegisterOnShutdown(a.logs.reportSuppressed)
	return s
}
