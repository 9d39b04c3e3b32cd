package node

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// maxQueriesSent and maxQueriesServed limit the queries in flight in each direction.
	maxQueriesSent   = 256
	maxQueriesServed = 8
	maxQueryBytes    = 1 << 10
	maxResultBytes   = 8 << 20
)

// QueryMember passes query to Options.ServeQuery of another member and returns the result. It needs
// no leader. The member may never respond, so ctx must have a deadline. Any error is a
// *nodeapi.Unavailable.
func (n *Node) QueryMember(ctx context.Context, id uint64, query string) ([]byte, error) {
	return n.queries.sendQuery(ctx, id, query)
}

// serveQuery responds to another member's query.
func (n *Node) serveQuery(ctx context.Context, query string) []byte {
	switch query {
	case backupTimeQuery:
		return n.encodeBackupTime()
	case filtersQuery:
		return n.filterRoots()
	}
	if result, isKnown := n.keyStore.ServeQuery(ctx, query); isKnown || n.opts.ServeQuery == nil {
		return result
	}
	return n.opts.ServeQuery(ctx, query)
}

// queryExchange sends diagnostic queries to other members and serves theirs. It bypasses the raft
// loop, so that a failed or rebuilding node still responds. It is safe for concurrent use. A query
// and its result are both encoded as:
//
//	kind u8 = 32 or 33 · query ID u64 · body
//
// An empty result indicates that the member did not serve the query.
type queryExchange struct {
	serve     func(ctx context.Context, query string) []byte // returns nil to reject the query
	status    *atomic.Pointer[raft.Status]
	net       *peerNetwork
	lifecycle *lifecycle
	isManual  bool

	served atomic.Int32 // queries being served
	// lastNumber starts at random, so that a result for an earlier process matches no query.
	lastNumber atomic.Uint64

	mu      sync.Mutex
	pending map[queryID]*pendingQuery
}

// queryID identifies a query. Only the member that was queried can respond.
type queryID struct{ member, number uint64 }

func encodeQuery(kind requestKind, number uint64, body []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{byte(kind)}, number), body...)
}

// A pendingQuery is a query in flight, for use by one goroutine. Unless the query is done, its sender
// must cancel it.
type pendingQuery struct {
	exchange *queryExchange
	id       queryID
	result   chan []byte   // capacity 1
	wakeup   chan struct{} // signaled after the send to result

	body []byte
	err  error
}

// outcome reports whether the query is done and, if so, returns what sendQuery would have returned.
func (q *pendingQuery) outcome() (body []byte, err error, done bool) {
	select {
	case q.body = <-q.result:
		if len(q.body) == 0 {
			q.reject("it did not serve the query")
		}
	default:
	}
	return q.body, q.err, q.body != nil || q.err != nil
}

func (q *pendingQuery) reject(why string) {
	q.cancel()
	q.body = nil
	q.err = &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: fmt.Sprintf("cannot query node %d: %s", q.id.member, why)}
}

// cancel stops waiting for the result.
func (q *pendingQuery) cancel() { q.exchange.takePending(q.id) }

// begin sends a query without waiting for its result, which signals wakeup when it arrives. A query
// that cannot be sent is done immediately.
func (x *queryExchange) begin(member uint64, query string, wakeup chan struct{}) *pendingQuery {
	q := &pendingQuery{exchange: x, id: queryID{member, x.lastNumber.Add(1)}, result: make(chan []byte, 1), wakeup: wakeup}
	if !x.isMember(member) {
		q.reject("it is not a member")
		return q
	}
	if !x.addPending(q) {
		q.reject("too many queries are in flight")
		return q
	}
	if !x.net.SendRequest(member, encodeQuery(requestQuery, q.id.number, []byte(query))) {
		q.reject("this node has no connection to it")
	}
	return q
}

// sendQuery implements [Node.QueryMember].
func (x *queryExchange) sendQuery(ctx context.Context, member uint64, query string) ([]byte, error) {
	q := x.begin(member, query, make(chan struct{}, 1))
	for {
		if body, err, done := q.outcome(); done {
			return body, err
		}
		if _, ok := stepwise.Receive(ctx, q.wakeup); !ok {
			q.reject("it did not respond in time")
			return nil, q.err
		}
	}
}

func (x *queryExchange) isMember(id uint64) bool {
	_, ok := x.status.Load().Members.Get(id)
	return ok
}

// addPending registers a query, and reports whether there was capacity for it.
func (x *queryExchange) addPending(q *pendingQuery) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.pending) == maxQueriesSent {
		return false
	}
	x.pending[q.id] = q
	return true
}

// takePending removes a query and returns it, or nil.
func (x *queryExchange) takePending(id queryID) *pendingQuery {
	x.mu.Lock()
	defer x.mu.Unlock()
	q := x.pending[id]
	delete(x.pending, id)
	return q
}

// handleRequest reports whether payload is a well-formed query or result, and if so handles it. It
// does not block.
func (x *queryExchange) handleRequest(from uint64, payload []byte) bool {
	const head = 1 + 8
	if len(payload) < head {
		return false
	}
	number, body := binary.BigEndian.Uint64(payload[1:]), payload[head:]
	switch kind := requestKind(payload[0]); {
	case kind == requestQuery && len(body) <= maxQueryBytes:
		x.serveQuery(from, number, string(body))
	case kind == requestQueryResult && len(body) <= maxResultBytes:
		if q := x.takePending(queryID{from, number}); q != nil {
			q.result <- body
			signal(q.wakeup)
		}
	default:
		return false
	}
	return true
}

// serveQuery responds to a query. Only current members get a result. The goroutine uses none of the
// node's resources directly, so Close cancels it without waiting. In manual mode, the query is served
// before serveQuery returns.
func (x *queryExchange) serveQuery(from, number uint64, query string) {
	respond := func(body []byte) {
		if len(body) > maxResultBytes {
			body = nil
		}
		x.net.SendRequest(from, encodeQuery(requestQueryResult, number, body))
	}
	if x.served.Add(1) > maxQueriesServed || !x.isMember(from) {
		x.served.Add(-1)
		respond(nil)
		return
	}
	serve := func(ctx context.Context) {
		body := x.serve(ctx, query)
		x.served.Add(-1)
		respond(body)
	}
	if x.isManual {
		serve(stepwise.WithoutWaits(context.Background()))
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		select {
		case <-x.lifecycle.stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	go func() {
		defer cancel()
		serve(ctx)
	}()
}
