package httpapi

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/request"
)

// requestInfo is the request being served, along with its route, its ID and its read deadlines.
type requestInfo struct {
	*http.Request
	conn http.ResponseWriter // used only to set read deadlines
	opt  *Options

	route  *route
	rawKey string     // undecoded target after the route's prefix; the whole path if no route matched
	id     []byte     // request ID, printable ASCII
	start  time.Time  // when handling began
	addr   netip.Addr // cached by clientAddr

	key []byte // scratch space, reused across requests
}

// rawQuery returns the target's query as it was sent.
func (ri *requestInfo) rawQuery() string {
	_, q := splitTarget(ri.Request)
	return q
}

// extendRead gives the client another BodyTimeout for the next piece of a body.
func (ri *requestInfo) extendReadDeadline() {
	_ = http.NewResponseController(ri.conn).SetReadDeadline(time.Now().Add(ri.opt.BodyTimeout))
}

// endRead lifts the limit on reading. net/http watches the connection for the client's leaving while the handler works,
// and would take a passed deadline for that.
func (ri *requestInfo) clearReadDeadline() {
	_ = http.NewResponseController(ri.conn).SetReadDeadline(time.Time{})
}

// address is where the request comes from; behind a trusted proxy, where the proxy has it from.
func (ri *requestInfo) clientAddr() netip.Addr {
	if !ri.addr.IsValid() {
		remote, _ := netip.ParseAddrPort(ri.RemoteAddr) // all sockets without addresses are one caller
		ri.addr = request.ClientAddress(remote.Addr().Unmap().WithZone(""), ri.Header, ri.opt.TrustedProxies)
	}
	return ri.addr
}

// query parses the request's query, and leaves out the parameters that the route does not know.
func (ri *requestInfo) parseQuery() (query, error) {
	q, err := parseQuery(ri.rawQuery())
	q.params = slices.DeleteFunc(q.params, func(p param) bool { return !slices.Contains(ri.route.params, p.name) })
	return q, err
}

// patience returns the context for a wait of the request, and what must be called when that is over.
func (ri *requestInfo) waitContext() (context.Context, context.CancelFunc) {
	ri.clearReadDeadline() // the wait may outlast the deadline of the headers
	return context.WithTimeout(ri.Context(), ri.opt.RequestTimeout)
}

// unhurried returns the context for a write or a read barrier.
func (ri *requestInfo) deadlineContext() unhurried {
	return unhurried{Context: ri.Context(), at: time.Now().Add(ri.opt.RequestTimeout)}
}

func (ri *requestInfo) shortWaitContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(ri.deadlineContext(), min(leaderPatience, ri.opt.RequestTimeout))
}

// interruptRead ends a read of the body, from any goroutine.
func (ri *requestInfo) interruptRead() {
	_ = http.NewResponseController(ri.conn).SetReadDeadline(time.Unix(1, 0))
}

// unhurried is the request's context with a deadline that the node keeps by itself. It is never done: a write or a read barrier
// whose client has gone is worth no timer and no watching, as its outcome comes all the same.
type unhurried struct {
	context.Context // of the request, for its values
	at              time.Time
}

// Done implements context.Context.
func (unhurried) Done() <-chan struct{} { return nil }

// Err implements context.Context.
func (unhurried) Err() error { return nil }

// Deadline implements context.Context.
func (u unhurried) Deadline() (time.Time, bool) { return u.at, true }
