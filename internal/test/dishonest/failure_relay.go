package dishonest

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/listwire"
)

const (
	retentionHeader = "X-Scribe-Idempotency-Retention"
	ageHeader       = "X-Scribe-Resend-Age"
	batchPath       = "/v1/batch"
	streamPath      = "/v1/stream"
)

// errConnectionLost makes the relay close a connection without a response.
var errConnectionLost = errors.New("the relay has closed the connection")

// A fault is how the relay fails one request.
type fault string

const (
	noFault            fault = "pass a request on"
	losingRequest      fault = "lose a request"
	losingResponse     fault = "lose a response"
	cuttingStream      fault = "forward a part of a request"
	cuttingResponse    fault = "cut a response short"
	failingBefore      fault = "send an error without forwarding"
	failingAfter       fault = "send an error after forwarding"
	lackingLeader      fault = "reach a node without a leader"
	retrying           fault = "retry at the same node"
	retryingLeaderless fault = "retry at a node without a leader"
)

// faults are repeated by their frequency.
var faults = []fault{noFault, losingRequest, losingResponse, losingResponse, losingResponse, cuttingStream, cuttingResponse,
	failingBefore, failingAfter, failingAfter, failingAfter, lackingLeader, retrying, retryingLeaderless}

// A failurePlan has the faults of one call, and records what they have done to its writes.
type failurePlan struct {
	faults      []fault // of the next requests
	repeatsLast bool    // the last fault also hits all later requests
	sparesReads bool
	errorSeed   uint64 // selects the proxy's own errors
	dropsAge    bool   // a proxy drops the age of a resend

	// The relay refuses connections after outageAfter write requests. It is negative for no outage.
	outageAfter int
	// suspend, if set, suspends the client at the write request number suspendAt, from 1.
	suspend        func(length time.Duration)
	suspendAt      int
	suspendsBefore bool // before the request is forwarded, and not before its response

	writeRequests int
	suspendedFor  time.Duration
	fates         map[string]*fate // by the key of a write
	// hasImitatedLedger indicates that an error of the proxy had a code and no type. A verifying client
	// demands a proof for some codes, and takes its absence for a lie.
	hasImitatedLedger bool
	reached           []string
}

// A fate is what the relay has done to the requests of one write.
type fate struct {
	wasReceived, wasForwarded bool
	hasFailed                 bool // a request has got a 5xx, or has lost its connection
	predatesSuspension        bool // it was forwarded before the suspension
	wasCancelled              bool // a node's final rejection has cancelled all attempts

	// These follow a request that was forwarded.
	gotProxyRejection bool // from a proxy that has forwarded the same request
	gotHiddenRetry    bool // the proxy's own retry was rejected
	gotErrorResponse  bool
	hasOutdatedAge    bool // a resend was measured before the suspension, and forwarded after it
}

// isWrite reports whether the request can change the ledger.
func (r *request) isWrite() bool {
	isKeyed := r.header.Get("Idempotency-Key") != ""
	return isKeyed || r.url.Path == batchPath || r.url.Path == streamPath || r.url.Path == transfersPath
}

// retention returns the time for which the request asks the node to remember its idempotency keys.
func (r *request) retention() time.Duration {
	text, _, _ := strings.Cut(r.header.Get(retentionHeader), ";")
	seconds, err := strconv.Atoi(text)
	if err != nil {
		return 24 * time.Hour
	}
	return time.Duration(seconds) * time.Second
}

// fatesOf returns the fates of the writes that a request carries.
func (p *failurePlan) fatesOf(in *request) (carried []*fate) {
	for key, f := range p.fates {
		key = strings.TrimSuffix(key, "+close") // The request of a closing has the key of its reservation.
		hasKey := strings.Contains(in.url.Path, key) || bytes.Contains(in.body, []byte(key))
		if hasKey && in.isWrite() {
			carried = append(carried, f)
		}
	}
	return carried
}

func (p *failurePlan) nextFault(in *request) fault {
	if len(p.faults) == 0 || (p.sparesReads && !in.isWrite()) {
		return noFault
	}
	next := p.faults[0]
	if len(p.faults) > 1 || !p.repeatsLast {
		p.faults = p.faults[1:]
	}
	return next
}

// fail responds to a request as the failure plan says.
func (r *Relay) fail(in *request) (_ exchange, action string, _ error) {
	p := r.plan.failures
	time.Sleep(pause) // Concurrent calls share a list only while a request is in flight.
	if in.isWrite() {
		p.writeRequests++
	}
	suspends := in.isWrite() && p.suspend != nil && p.writeRequests == p.suspendAt
	f := losingRequest // The outage also ends the connections that were open.
	if !r.IsDown() {
		f = p.nextFault(in)
	}
	action = fmt.Sprintf("%s (retention %q, age %q)", f, in.header.Get(retentionHeader), in.header.Get(ageHeader))

	if suspends && p.suspendsBefore {
		p.suspendClient(in)
	}
	x, err := r.inject(f, in)
	p.record(f, in, x, err)
	if suspends && !p.suspendsBefore {
		p.suspendClient(in)
	}
	if suspends {
		action += ", with the suspension"
	}
	if in.isWrite() && p.writeRequests == p.outageAfter {
		r.setDown(true)
	}
	return x, action, err
}

func (p *failurePlan) suspendClient(in *request) {
	for _, f := range p.fates {
		f.predatesSuspension = f.wasForwarded
	}
	p.suspendedFor = in.retention() + time.Minute
	p.suspend(p.suspendedFor)
}

// inject returns the response to a request that meets a fault.
func (r *Relay) inject(f fault, in *request) (exchange, error) {
	p := r.plan.failures
	switch f {
	case losingRequest:
		return exchange{}, errConnectionLost
	case failingBefore:
		return p.drawProxyError(), nil
	case lackingLeader:
		return ledgerProblem(http.StatusServiceUnavailable, "no_leader"), nil
	case cuttingStream:
		if in.url.Path != streamPath {
			return exchange{}, errConnectionLost // A node applies nothing of any other partial request.
		}
		in = in.clone()
		in.body = in.body[:r.rand.IntN(len(in.body)+1)]
	}

	x, err := r.forwardWrite(in)
	if err != nil {
		return exchange{}, err
	}
	switch f {
	case losingResponse, cuttingStream:
		return exchange{}, errConnectionLost
	case cuttingResponse:
		x.lostBytes = len(x.body) - r.rand.IntN(max(len(x.body), 1))
	case failingAfter:
		return p.drawProxyError(), nil
	case retrying:
		return r.forwardWrite(in)
	case retryingLeaderless:
		return ledgerProblem(http.StatusServiceUnavailable, "no_leader"), nil
	}
	return x, nil
}

// forwardWrite is like forward, but can pretend that the node is of the last release without ages.
func (r *Relay) forwardWrite(in *request) (exchange, error) {
	p := r.plan.failures
	age, err := strconv.ParseInt(in.header.Get(ageHeader), 10, 64)
	isOutdated := err == nil && time.Duration(age)*time.Millisecond < p.suspendedFor
	if p.dropsAge {
		if strings.Contains(in.header.Get(retentionHeader), ";") {
			p.reached = append(p.reached, rejectedAsLate)
			return ledgerProblem(http.StatusBadRequest, "bad_request"), nil
		}
		in = in.clone()
		in.header.Del(ageHeader)
	}
	for _, f := range p.fatesOf(in) {
		f.wasForwarded = true
		f.hasOutdatedAge = f.hasOutdatedAge || (isOutdated && f.predatesSuspension)
	}

	x, err := r.forward(r.ledger.node, in)
	if bytes.Contains(x.body, []byte(`"forgotten":true`)) {
		p.reached = append(p.reached, forgottenKey)
	}
	return x, err
}

// record notes the result of a request in the fates of its writes.
func (p *failurePlan) record(f fault, in *request, x exchange, err error) {
	p.reached = append(p.reached, string(f))
	if in.header.Get("Content-Type") == listwire.WritesMediaType {
		p.reached = append(p.reached, sharedList)
	}
	isRedirect := slices.Contains([]int{301, 302, 307, 308}, x.status)
	isRejection := isRedirect || (x.status/100 == 4 && !slices.Contains([]int{408, 429, 499}, x.status))
	isFromNode := f == noFault || f == retrying
	isFinal := isFromNode && bytes.Contains(x.body, []byte(`"rejections":`))
	for _, w := range p.fatesOf(in) {
		w.wasReceived = true
		w.hasFailed = w.hasFailed || err != nil || x.status >= 500
		w.wasCancelled = w.wasCancelled || isFinal
		w.gotProxyRejection = w.gotProxyRejection || (f == failingAfter && isRejection)
		w.gotHiddenRetry = w.gotHiddenRetry || f == retryingLeaderless
		w.gotErrorResponse = w.gotErrorResponse || (w.wasForwarded && (x.status >= 400 || isRedirect))
	}
}

// ledgerProblem returns an error of a node that has applied nothing.
func ledgerProblem(status int, code string) exchange {
	body := fmt.Appendf(nil, `{"type":"urn:scribe:problem:%s","title":%[1]q,"status":%d,"code":%[1]q}`, code, status)
	return exchange{status: status, header: http.Header{"Content-Type": {"application/problem+json"}}, body: body}
}

// drawProxyError returns an error of the proxy itself. Half of the calls get the same one every time.
func (p *failurePlan) drawProxyError() exchange {
	r := rand.New(rand.NewPCG(p.errorSeed, 0))
	if p.errorSeed%2 == 0 {
		p.errorSeed += 2
	}
	status := pick(r, []int{302, 303, 307, 400, 401, 403, 404, 408, 409, 412, 413, 422, 429, 429, 499,
		500, 500, 501, 502, 502, 503, 503, 503, 504, 504, 504, 507, 520, 599})
	code := pick(r, []string{"upstream_timeout", "GATEWAY_ERROR", "no_leader", "overloaded", "rate_limited", "bad_request",
		"precondition_failed", "idempotency_mismatch", "key_not_found", "cannot_sign", "outcome_unknown"})
	members := fmt.Sprintf(`"status":%d,"code":%q,"title":"Proxy error","final":true`, status, code)
	form := pick(r, []struct{ contentType, body string }{
		{"", ""},
		{"text/plain", "upstream request timeout"},
		{"text/html", "<html><body><h1>Proxy error</h1></body></html>"},
		{"application/json", "{" + members + "}"},
		{"application/problem+json", "{" + members + "}"},
		{"application/problem+json", `{"type":"about:blank",` + members + "}"},
		{"application/problem+json", `{"type":"https://proxy.example/urn:scribe:problem:",` + members + "}"},
	})
	p.hasImitatedLedger = p.hasImitatedLedger || strings.HasPrefix(form.body, `{"status"`)
	return exchange{status: status, header: http.Header{"Content-Type": {form.contentType}}, body: []byte(form.body)}
}

// IsDown reports whether the relay refuses connections.
func (r *Relay) IsDown() bool { return r.isDown.Load() }

func (r *Relay) setDown(isDown bool) {
	wasDown := r.isDown.Swap(isDown)
	if wasDown != isDown && r.OnOutage != nil {
		r.OnOutage(isDown)
	}
}
