package dishonest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync/atomic"
	"testing/iotest"
)

// A behavior is how the relay treats the requests of one call.
type behavior string

const (
	forwarding behavior = "forward all requests"
	lagging    behavior = "send all requests to a server that lags"
	balancing  behavior = "send some requests to a server that lags"

	startingOlder  behavior = "send the first requests to a server that lags"
	replayingFirst behavior = "replay the first responses of an earlier call"
	replayingSome  behavior = "replay some earlier responses"
	altering       behavior = "alter requests"
	sendingTwice   behavior = "send requests twice"

	failing behavior = "fail as a failurePlan says"
)

// isHonest reports whether a load balancer in front of honest servers can behave like b.
func (b behavior) isHonest() bool {
	return slices.Contains([]behavior{forwarding, lagging, balancing, startingOlder}, b)
}

// A plan is the relay's behavior for one call, with its parameters.
type plan struct {
	behavior
	first      int        // the number of first requests that the behavior affects
	tape       []exchange // of the earlier call
	alteration alteration
	affectsAll bool // every request is altered, and not only some
	// between, if set, changes the ledger between some of the requests.
	between  func()
	failures *failurePlan
}

// A request is a request that the relay has read in full.
type request struct {
	method string
	url    url.URL
	header http.Header
	body   []byte
}

func (r *request) clone() *request {
	return &request{r.method, r.url, r.header.Clone(), slices.Clone(r.body)}
}

// route returns the method and the path, which must agree for a response to be replayed.
func (r *request) route() string { return r.method + " " + r.url.Path }

func (r *request) isWatch() bool { return r.url.Path == "/v1/watch" }

// An exchange is a response that the relay has read in full.
type exchange struct {
	route  string
	status int
	header http.Header
	body   []byte
	// lostBytes is the length of the end of the body that a lost connection keeps from the client.
	lostBytes int
}

// The relay rejects a call's further requests after these many, so that no call retries without end.
const maxRequests, maxWatches = 400, 3

// A Relay is an http.RoundTripper that follows the plan of the current call. It serves one request at
// a time.
type Relay struct {
	// OnOutage, if set, is called when the relay must begin or cease to refuse connections.
	OnOutage func(isDown bool)
	isDown   atomic.Bool

	// turn guards the following fields. A mutex would keep virtual time from advancing.
	turn chan struct{}
	rand *rand.Rand

	ledger   *ledger
	plan     plan
	served   []exchange // during the current call
	watches  int
	salts    []string // of the transfers that the client has sent during the current call
	log      []string
	recorded map[string][]exchange // all earlier responses, by route
}

// NewRelay returns a relay for one Search.
func NewRelay() *Relay {
	return &Relay{turn: make(chan struct{}, 1), recorded: map[string][]exchange{}}
}

func (r *Relay) lock() (unlock func()) {
	r.turn <- struct{}{}
	return func() { <-r.turn }
}

// follow runs call under a plan. It returns the responses that were served, and a line for each.
func (r *Relay) follow(p plan, call func()) (served []exchange, log []string) {
	unlock := r.lock()
	r.plan, r.served, r.watches, r.salts, r.log = p, nil, 0, nil, nil
	unlock()
	call()
	defer r.lock()()
	r.plan = plan{behavior: forwarding} // for requests that the client has abandoned
	return r.served, r.log
}

// RoundTrip implements http.RoundTripper.
func (r *Relay) RoundTrip(sent *http.Request) (*http.Response, error) {
	in := &request{method: sent.Method, url: *sent.URL, header: sent.Header.Clone()}
	in.header.Del("Accept-Encoding")
	if sent.Body != nil {
		var err error
		in.body, err = io.ReadAll(sent.Body)
		if err := errors.Join(err, sent.Body.Close()); err != nil {
			return nil, err
		}
	}
	defer r.lock()()
	if r.plan.between != nil && len(r.served) > 0 && r.rand.IntN(3) == 0 {
		r.plan.between()
	}
	for _, t := range in.requestedTransfers() {
		r.salts = append(r.salts, t.Salt)
	}
	x, action, err := r.respond(in)
	if err != nil {
		r.log = append(r.log, fmt.Sprintf("%s %.200s: %s", in.method, in.url.RequestURI(), action))
		return nil, err
	}
	r.served = append(r.served, x)
	r.log = append(r.log, fmt.Sprintf("%s %.200s: %s, %d", in.method, in.url.RequestURI(), action, x.status))
	var body io.Reader = bytes.NewReader(x.body[:len(x.body)-x.lostBytes])
	if x.lostBytes > 0 {
		body = io.MultiReader(body, iotest.ErrReader(io.ErrUnexpectedEOF))
	}
	return &http.Response{StatusCode: x.status, Header: x.header.Clone(), Request: sent,
		Body: io.NopCloser(body), ContentLength: int64(len(x.body))}, nil
}

// ServeHTTP serves the clients of other processes.
func (r *Relay) ServeHTTP(w http.ResponseWriter, sent *http.Request) {
	response, err := r.RoundTrip(sent)
	if errors.Is(err, errConnectionLost) {
		panic(http.ErrAbortHandler)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer response.Body.Close()
	maps.Copy(w.Header(), response.Header)
	w.WriteHeader(response.StatusCode)
	if _, err := io.Copy(w, response.Body); err != nil {
		_ = http.NewResponseController(w).Flush() // It fails only if the client has gone.
		panic(http.ErrAbortHandler)
	}
}

// respond returns the response that the plan gives a request, and says where it came from.
func (r *Relay) respond(in *request) (_ exchange, action string, _ error) {
	if in.isWatch() {
		r.watches++
	}
	if len(r.served) >= maxRequests || r.watches > maxWatches {
		return ledgerProblem(http.StatusBadRequest, "bad_request"), "ended", nil
	}
	if r.plan.behavior == failing {
		return r.fail(in)
	}
	if x, isReplayed := r.replay(in); isReplayed {
		return x, "replayed", nil
	}
	p := &r.plan
	isAffected := r.rand.IntN(2) == 0
	server, action := r.ledger.node, "forwarded"
	switch {
	case p.behavior == lagging,
		p.behavior == balancing && isAffected,
		p.behavior == startingOlder && len(r.served) < p.first:
		server, action = r.ledger.older, "sent to the older server"
	case p.behavior == altering && (isAffected || p.affectsAll):
		return r.alter(in)
	case p.behavior == sendingTwice:
		// The copy has its own idempotency key, or the ledger would only repeat its receipt.
		copied := in.clone()
		action = "sent after a copy: " + renameWrites(r.rand, copied) + p.alteration.apply(r.rand, copied)
		if _, err := r.forward(server, copied); err != nil {
			return exchange{}, "", err
		}
	}
	x, err := r.forward(server, in)
	return x, action, err
}

// alter is respond for a request to which the plan's alteration applies.
func (r *Relay) alter(sent *request) (_ exchange, action string, _ error) {
	a, altered := &r.plan.alteration, sent.clone()
	action = "altered: " + a.apply(r.rand, altered)
	x, err := r.forward(r.ledger.node, altered)
	if err != nil || a.edit == nil {
		return x, action, err
	}

	x.header = x.header.Clone() // The recorded response shares it.
	x.header.Del("Content-Length")
	a.edit(r.rand, sent, &x)
	return x, action + ", " + a.name, nil
}

// hasSalt reports whether the client has sent a transfer with a salt during its last call.
func (r *Relay) hasSalt(salt string) bool {
	defer r.lock()()
	return slices.Contains(r.salts, salt)
}

// replay returns an earlier response, if the plan has one for the request.
func (r *Relay) replay(in *request) (_ exchange, isReplayed bool) {
	var candidates []exchange
	switch p := &r.plan; {
	case p.behavior == replayingFirst && len(r.served) < p.first:
		candidates = nextOfRoute(p.tape, r.served, in.route())
	case p.behavior == replayingSome && r.rand.IntN(4) == 0:
		candidates = r.recorded[in.route()]
	case p.behavior == replayingSome && r.rand.IntN(2) == 0:
		candidates = nextOfRoute(p.tape, r.served, in.route())
	}
	if len(candidates) == 0 {
		return exchange{}, false
	}
	return pick(r.rand, candidates), true
}

// nextOfRoute returns the tape's response that is due for a route after those that were served, if any.
func nextOfRoute(tape, served []exchange, route string) []exchange {
	hasRoute := func(x exchange) bool { return x.route == route }
	candidates := filter(tape, hasRoute)
	due := len(filter(served, hasRoute))
	return candidates[min(due, len(candidates)):min(due+1, len(candidates))]
}

// forward sends a request to a server, and records the response.
func (r *Relay) forward(server http.RoundTripper, in *request) (exchange, error) {
	target := in.url
	target.Scheme, target.Host = "http", "localhost"
	if in.isWatch() {
		// The stream ends with the last entry, so that it can be recorded like any response.
		query, end := target.Query(), r.ledger.sizeOf(server)
		if requested, err := strconv.ParseUint(query.Get("until"), 10, 64); err == nil {
			end = min(end, requested)
		}
		query.Set("until", strconv.FormatUint(end, 10))
		target.RawQuery = query.Encode()
	}
	ctx, cancel := context.WithTimeout(r.ledger.t.Context(), requestTimeout)
	defer cancel()
	out, err := http.NewRequestWithContext(ctx, in.method, target.String(), bytes.NewReader(in.body))
	if err != nil {
		return exchange{}, err
	}
	out.Header = in.header
	response, err := server.RoundTrip(out)
	if err != nil {
		return exchange{}, err
	}
	defer response.Body.Close()
	x := exchange{route: in.route(), status: response.StatusCode, header: response.Header}
	x.body, err = io.ReadAll(response.Body)
	if err != nil {
		return exchange{}, err
	}
	r.recorded[x.route] = append(r.recorded[x.route], x)
	return x, nil
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

func filter[S ~[]T, T any](list S, keep func(T) bool) S {
	return slices.DeleteFunc(slices.Clone(list), func(v T) bool { return !keep(v) })
}
