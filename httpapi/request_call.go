package httpapi

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/logflow"
	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const (
	// smallBytes is the amount of memory that a response may use without reserving it in the
	// budget.
	smallBytes = 64 << 10
	// writeChunkSize is the amount of data that a client must read within Options.WriteTimeout.
	writeChunkSize = 256 << 10
	// maxPooledScratch is the largest buffer that is returned to the pool with a call.
	maxPooledScratch = 64 << 10
)

// A call holds the state of one request. It is owned by the request's goroutine and is pooled. A
// handler either sends a response through resp, or returns an error, which is sent as a problem.
type call struct {
	backend       *Backend // for the handler; fixed for the duration of the request
	plain         *Backend // the same without a gate, as Options.Backend returned it; use it for comparisons
	cached        gatedBackend
	logs          *requestLogs
	erasedRuns    *erasedRuns
	ownOrigin     *ownOrigin
	writerHistory *privacy.WriterHistory

	rejected  bool // the request was not admitted, and its handler did not run
	abandoned bool // the read was stopped with errClientClosed
	yielded   bool // the connection was marked as evictable

	req      requestInfo
	auth     authorization
	usage    usage
	body     bodyReader
	read     readState
	turn     scanTurn
	resp     responseWriter
	subjects decrypter
	sent     sentValues
	trace    *requestTrace // nil unless the request is sampled
	lease    *lease        // allocated separately, because the monitor reads it between requests
}

// newCall takes a call from the pool and connects its parts to the request and to each other.
func (a *API) newCall(rt *route, rawKey string, w http.ResponseWriter, r *http.Request) *call {
	if rt.finishes {
		// The loss of access and RequestTimeout still end the request.
		r = r.WithContext(context.WithoutCancel(r.Context()))
	}

	c, _ := a.calls.Get().(*call) // the pool holds no other type
	c.trace, r = a.beginTrace(rt, r)
	if c.lease == nil {
		c.lease = &lease{auth: &c.auth}
	}
	c.plain, c.logs = a.opt.Backend(), &a.logs
	c.backend = c.backendFor(rt, c.plain)
	c.erasedRuns, c.ownOrigin = &a.erasedRuns, &a.ownOrigin
	c.writerHistory = &a.writerHistory
	c.req = requestInfo{Request: r, conn: w, lease: c.lease, opt: &a.opt, route: rt, rawKey: rawKey,
		start: time.Now(), id: a.ids.appendFor(c.req.id[:0], r), key: c.req.key}
	c.auth = authorization{req: &c.req, backend: c.plain, synced: &a.synced}
	c.usage = usage{req: &c.req, callers: &a.callers, closing: a.closing, claim: a.budget.Claim(),
		expansion: expansion{ctx: r.Context(), claim: a.budget.Expansion(a.opt.RequestTimeout), gate: &c.usage.coldGate,
			maxMemory: a.opt.MaxRequestMemory},
		coldGate: coldGate{slots: a.coldReads, req: &c.req, store: c.plain.Store}}
	c.body = bodyReader{req: &c.req, auth: &c.auth, usage: &c.usage, chunkPool: &a.chunkPool}
	c.read = readState{req: &c.req, auth: &c.auth, head: &c.resp.head, backend: c.backend}
	c.subjects = decrypter{req: &c.req, auth: &c.auth, read: &c.read, reads: c.backend.Reads, keys: c}
	c.turn = scanTurn{queue: a.scans, req: &c.req}
	c.resp = responseWriter{w: w, req: &c.req, usage: &c.usage, guard: c, fixed: &a.fixed,
		closing: a.closing, unsent: a.budget.Unread(), head: c.resp.head, out: c.resp.out}
	return c
}

// thresholds returns the thresholds that a test has lowered, or nil.
func (c *call) thresholds() *threshold.Set { return c.req.opt.thresholds }

// reset clears c for reuse, keeping only its scratch buffers, its lease and its gated backend.
func (c *call) reset() {
	id, key, head, out := c.req.id, reuseBuffer(c.req.key), c.resp.head, reuseBuffer(c.resp.out)
	c.lease.reset()
	*c = call{lease: c.lease, cached: c.cached}
	c.req.id, c.req.key, c.resp.head, c.resp.out = id, key, head, out
}

// serve handles one request: admission, the route's handler, error mapping and accounting.
func (a *API) serve(rt *route, rawKey string, w http.ResponseWriter, r *http.Request) {
	c := a.newCall(rt, rawKey, w, r)
	c.resetHeaders()
	a.origins.addHeaders(w.Header(), r.Header)
	a.inFlight.Add(1)
	defer a.finishCall(c)

	if !rt.brief {
		c.req.liftHeaderDeadline()
	}
	if r.Header["Expect"] != nil {
		c.resp.extendWriteDeadline() // net/http sends the 100 (Continue) response itself
	}
	err := a.admitRequest(c)
	if err == nil {
		if !rt.public {
			a.leases.hold(c.lease)
		}
		err = c.runHandler()
	} else {
		c.rejected, c.auth.rechecked, c.body.unread = true, true, r.ContentLength != 0
	}
	if err != nil {
		c.fail(err)
	}
}

// runHandler runs the route's handler, unless the query has a parameter that the route rejects,
// or the route cannot be served yet.
func (c *call) runHandler() error {
	if err := c.checkParams(); err != nil {
		return err
	}
	if err := c.checkBackend(); err != nil {
		c.body.unread = c.req.ContentLength != 0
		return err
	}
	if err := c.checkLevel(c.req.route.level, "this route"); err != nil {
		return err
	}
	return c.req.route.handler(c)
}

// admitRequest returns an error if the request is unauthorized or exceeds a rate limit. Probes are
// exempt from the limits, because an orchestrator restarts a node that fails them.
func (a *API) admitRequest(c *call) error {
	if c.trace != nil {
		defer c.trace.timeline.Begin(timeline.Admission).End()
	}
	if c.req.route.probe {
		return a.authorizeCall(c)
	}
	if err := a.origins.checkOrigin(c.req.Request); err != nil {
		return err
	}
	if err := c.usage.admitAddress(); err != nil {
		return err
	}
	err := a.authorizeCall(c)
	c.setOrigin(quota.Origin{Caller: c.usage.identify(c.auth.principal), Request: a.admitted.Add(1)})
	if err := c.usage.admitCaller(); err != nil {
		return err
	}
	if err != nil && c.req.Header["Authorization"] != nil {
		return c.usage.throttleInvalidKey(err)
	}
	return err
}

// setOrigin limits the request to its caller's share of the node's pools.
func (c *call) setOrigin(o quota.Origin) {
	c.req.origin = o
	c.usage.claim.SetCaller(o.Caller)
	c.usage.expansion.claim.SetCaller(o.Caller)
	c.resp.unsent.SetCaller(o.Caller)
}

// authorizeCall returns an error if the caller is not allowed to use the route.
func (a *API) authorizeCall(c *call) error {
	if err := c.auth.authorizeRequest(); err != nil {
		return err
	}
	return a.checkOpenAccess(c)
}

// yieldConnection makes the connection evictable if the request was rejected, or its route is
// public or unknown. Anyone can obtain such a response, and callers without an access key must not
// be able to occupy the connection slots.
func (c *call) yieldConnection() {
	rt := c.req.route
	if c.yielded || (!c.rejected && !rt.public && rt.path != "") {
		return
	}
	c.yielded = true
	httpserver.MarkEvictable(c.resp.w, c.req.Request)
	if rt.public && c.req.hasHTTP1Body() {
		c.resp.w.Header().Set("Connection", "close") // otherwise net/http reads the body first
	}
}

// beforeResponse implements responseGuard. If the caller has lost access while the read was in
// progress, or the read cannot be logged, it sends the error in place of the data and ends the handler.
func (c *call) beforeResponse() {
	if err := c.auth.recheckRead(); err != nil {
		c.fail(err)
		panic(responseSent{})
	}
	if err := c.recordSent(); err != nil {
		c.fail(err)
		panic(responseSent{})
	}
	c.yieldConnection()
}

// resetHeaders discards the pending headers and adds those that every response has.
func (c *call) resetHeaders() {
	c.resp.head.reset()
	c.resp.head.addBytes("X-Request-Id", c.req.id)
	if region := c.req.opt.Region; region != "" {
		c.resp.head.add("X-Scribe-Region", region)
	}
	if role, clusterID := c.backend.Status.Role(); role != "" {
		c.resp.head.add("X-Scribe-Role", role)
		c.resp.head.add("X-Scribe-Cluster", clusterID)
		if isBusy := c.req.opt.IsBusy; role == "leader" && isBusy != nil && isBusy() {
			c.resp.head.add("X-Scribe-Busy", "1")
		}
	}
	if generation := c.backend.Status.Generation(); generation > 0 {
		c.resp.head.addUint("X-Scribe-Generation", generation)
	}
}

// responseSent is the panic value that ends a handler after another response was sent in its place.
type responseSent struct{}

// finishCall releases the call's resources, records its metrics and logs it. It must be deferred,
// so that a panic is reported and counted like any other error. http.ErrAbortHandler is passed on
// to net/http, which closes the connection.
func (a *API) finishCall(c *call) {
	fault := recover()
	if fault == (responseSent{}) {
		fault = nil
	}
	c.auth.rechecked = true
	c.lease.release()
	if fault == nil && (c.resp.cut || c.lease.aborted) {
		fault = http.ErrAbortHandler // a normal end would make the response look complete
	}
	if fault != nil && c.resp.status != 0 && c.lease.err() != nil {
		abortResponse(c.resp.w) // do not wait for the client to read what is buffered
	}
	if fault != nil && fault != http.ErrAbortHandler {
		c.logger().Error("panic in handler", "panic", fault, logflow.StackKey, string(debug.Stack()))
		if c.resp.status == 0 {
			c.sendProblem(&problem{status: http.StatusInternalServerError, code: codeInternal,
				detail: "internal error; search the server log for the request ID"})
			fault = nil
		} else {
			fault = http.ErrAbortHandler
		}
	}
	c.turn.end()
	c.usage.coldGate.release()
	c.usage.claim.Release()
	c.resp.unsent.Release()
	c.usage.releaseLimits()
	a.auditRequest(c, fault != nil)
	a.inFlight.Add(-1)
	if c.resp.lastWrite.IsZero() {
		c.resp.lastWrite = time.Now()
	}
	elapsed := c.resp.lastWrite.Sub(c.req.start)
	if elapsed > a.opt.HeaderTimeout/2 && c.req.hasHTTP1Body() && !c.body.opened && !c.body.unread {
		c.req.extendReadDeadline() // net/http discards the body that a slow handler ignored
	}
	countedStatus := c.resp.status
	if c.abandoned {
		countedStatus = 0 // As a 503, it would let an impatient client fire the alert on failing requests.
	}
	c.req.route.metrics.observe(countedStatus, elapsed)
	if a.opt.Logger.Enabled(c.req.Request.Context(), slog.LevelDebug) {
		c.traceLogger().Debug("request", "status", c.resp.status, "took", elapsed)
	}
	c.finishTrace(fault != nil)
	c.reset()
	a.calls.Put(c)
	if fault != nil {
		panic(fault)
	}
}

// reuseBuffer returns b truncated to length 0, or nil if b is too large to keep.
func reuseBuffer(b []byte) []byte {
	if cap(b) > maxPooledScratch {
		return nil
	}
	return b[:0]
}

// errClientClosed ends a read whose client has closed the connection. It is sent as a response,
// because a client that has only closed its sending side looks the same, and is still waiting.
var errClientClosed = &problem{status: http.StatusServiceUnavailable, code: codeNotReady,
	detail: "the read was stopped because the client has closed its side of the connection; keep the " +
		"connection open until the response has arrived"}

// fail sends err as a problem, or aborts the connection if the response has already started.
func (c *call) fail(err error) {
	if errors.Is(err, errDisconnected) { // not a failure of the node
		panic(http.ErrAbortHandler)
	}
	p := c.explain(problemOf(err, c.req.route.writes, c.req.route.batch))
	c.abandoned = p == errClientClosed
	c.logFailure(p, err)
	if c.resp.status != 0 {
		panic(http.ErrAbortHandler)
	}
	c.sendProblem(p)
}

// mayBeCanceledWait reports whether the end of a request's context can have caused p. The node reports
// that like a timeout. A condition of the node is the better explanation, because it outlasts the request.
func mayBeCanceledWait(p *problem) bool {
	unavailable, isFromNode := errors.AsType[*nodeapi.Unavailable](p)
	return errors.Is(p, context.Canceled) || (isFromNode && unavailable.Cause == "")
}

// explain returns the reason why the call's lease was ended, in place of p, which is then only a
// consequence. It returns p itself if the lease is intact, or if the request may have taken effect.
// It also names the client as the cause of a canceled read, and completes a 412 that a weak tag has
// caused.
func (c *call) explain(p *problem) *problem {
	isCanceledRead := !c.req.route.writes && p.status == http.StatusServiceUnavailable && mayBeCanceledWait(p)
	if isCanceledRead && c.req.Request.Context().Err() != nil {
		p = errClientClosed
	}
	if p.code == codePrecondition && strings.Contains(c.req.Header.Get("If-Match"), "W/") {
		p.detail += "; If-Match has a weak tag, as a compressing proxy makes it, which never matches: remove its W/"
	}
	ended := c.lease.ended.Load()
	if ended == nil || p.code == codeOutcomeUnknown || p.status == http.StatusInternalServerError {
		return p
	}
	return ended
}

// logFailure logs p unless it is a client error.
func (c *call) logFailure(p *problem, err error) {
	switch {
	case p == errClientClosed:
		// Its status does not indicate a failure of the node.
	case p.status == http.StatusInternalServerError:
		c.logger().Error("request failed", "code", p.code, "err", err)
	case p.status > http.StatusInternalServerError && c.req.route.class != classHealth:
		// a failed probe is not a failed request
		c.logger().Warn("request failed", "code", p.code, "err", err)
	}
}

// sendProblem sends p and discards any headers that the handler prepared for a successful response.
func (c *call) sendProblem(p *problem) {
	c.sent.clear()
	c.resp.untyped, c.resp.code, c.resp.ending = false, p.code, true
	for _, name := range directHeaders() {
		delete(c.resp.w.Header(), name)
	}
	c.resetHeaders()
	if c.isRetriedByEventSource(p) {
		c.sendEndEvent(p)
		return
	}
	c.resp.head.add("Content-Type", "application/problem+json")
	if p.allow != "" {
		c.resp.head.add("Allow", p.allow)
	}
	c.read.addStalenessHeader()
	if c.read.hasAppliedSeq {
		c.resp.head.addUint("X-Scribe-Applied", c.read.appliedSeq)
	}
	if p.hasSeq {
		if p.status == http.StatusPreconditionFailed {
			c.resp.head.addETag(p.seq)
		} else if p.code == codeErased {
			c.resp.head.add("Etag", `"`+strconv.FormatUint(p.seq, 10)+request.ErasedTagSuffix+`"`)
		}
		c.resp.head.addUint("X-Scribe-Seq", p.seq)
	}
	if p.subjectID != "" {
		c.resp.head.add(subjectIDHeader, p.subjectID)
	}
	switch p.status {
	case http.StatusUnauthorized:
		c.resp.w.Header()["Www-Authenticate"] = c.resp.fixed.challengesFor(c.req.Header)
	case http.StatusTooManyRequests:
		c.resp.head.addUint("Retry-After", retrySeconds(p.retryAfter))
	case http.StatusServiceUnavailable, http.StatusInsufficientStorage:
		c.resp.head.add("Retry-After", "1")
	case http.StatusBadGateway, http.StatusGatewayTimeout:
		if p.retryAfter > 0 {
			c.resp.head.addUint("Retry-After", retrySeconds(p.retryAfter))
		}
	case http.StatusRequestedRangeNotSatisfiable:
		c.resp.head.add("Content-Range", "bytes */"+strconv.Itoa(p.size))
	}
	// HTTP/2 abandons a body by resetting its stream. Closing the connection would fail the other
	// requests on it, so only a caller without access loses it.
	if p.closeConn || (c.body.unread && (c.req.ProtoMajor < 2 || p.status == http.StatusUnauthorized)) {
		c.resp.head.add("Connection", "close")
	}
	c.resp.out = appendProblem(c.resp.out[:0], p, c.req.id)
	c.resp.send(p.status, c.resp.out)
}

// parseVersionRequest parses a request for one version of a key and checks that the caller may
// access the key. The key is held in scratch space and is valid until the call ends. Its length is
// checked against ledger.MaxKeyBytes, so that existing keys stay readable if Options.MaxKeyBytes is
// lowered.
func (c *call) parseVersionRequest() (key []byte, q query, sel ledger.Selector, err error) {
	if c.req.key, err = decodeKey(c.req.key[:0], c.req.rawKey, ledger.MaxKeyBytes); err != nil {
		return nil, q, sel, err
	}
	if err = c.auth.checkKey(c.req.key); err != nil {
		return nil, q, sel, err
	}
	if q, err = c.req.parseQuery(); err != nil {
		return nil, q, sel, err
	}
	sel, err = q.parseSelector()
	return c.req.key, q, sel, err
}
