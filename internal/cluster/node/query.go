package node

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// levelQueries is the lowest feature level at which a member responds to queries.
	levelQueries = 5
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

// Members of release 835182a send describeQuery. They reject tenants and adds unless every other
// member responds with description.
const (
	describeQuery = "describe"
	description   = `{"tenants":true,"adds":true}`
)

// serveQuery responds to another member's query.
func (n *Node) serveQuery(ctx context.Context, query string) []byte {
	switch query {
	case describeQuery:
		return []byte(description)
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

	served atomic.Int32 // queries being served

	mu      sync.Mutex
	pending map[queryID]chan []byte
}

// queryID identifies a query. Only the member that was queried can respond.
type queryID struct{ member, number uint64 }

func encodeQuery(kind requestKind, number uint64, body []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{byte(kind)}, number), body...)
}

// sendQuery implements [Node.QueryMember].
func (x *queryExchange) sendQuery(ctx context.Context, member uint64, query string) ([]byte, error) {
	reject := func(why string) ([]byte, error) {
		return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: fmt.Sprintf("cannot query node %d: %s", member, why)}
	}
	if !x.isMember(member) {
		return reject("it is not a member")
	}
	if level, isKnown := x.net.peerLevel(member); isKnown && level < levelQueries {
		return reject("it runs an older version")
	}
	id, result := queryID{member, rand.Uint64()}, make(chan []byte, 1)
	if !x.addPending(id, result) {
		return reject("too many queries are in flight")
	}
	defer x.takePending(id)
	if !x.net.SendRequest(member, encodeQuery(requestQuery, id.number, []byte(query))) {
		return reject("this node has no connection to it")
	}
	select {
	case body := <-result:
		if len(body) == 0 {
			return reject("it did not serve the query")
		}
		return body, nil
	case <-ctx.Done():
		return reject("it did not respond in time")
	}
}

func (x *queryExchange) isMember(id uint64) bool {
	_, ok := x.status.Load().Members.Get(id)
	return ok
}

// addPending registers a query, and reports whether there was capacity for it.
func (x *queryExchange) addPending(id queryID, result chan []byte) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.pending) == maxQueriesSent {
		return false
	}
	x.pending[id] = result
	return true
}

// takePending removes a query and returns the channel for its result, or nil.
func (x *queryExchange) takePending(id queryID) chan []byte {
	x.mu.Lock()
	defer x.mu.Unlock()
	result := x.pending[id]
	delete(x.pending, id)
	return result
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
		if result := x.takePending(queryID{from, number}); result != nil {
			result <- body
		}
	default:
		return false
	}
	return true
}

// serveQuery responds to a query. Only current members get a result. The goroutine uses none of the
// node's resources directly, so Close cancels it without waiting.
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
		body := x.serve(ctx, query)
		x.served.Add(-1)
		respond(body)
	}()
}
