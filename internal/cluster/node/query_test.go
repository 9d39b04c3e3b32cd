package node

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// queryLink delivers one node's requests to the exchange of another.
type queryLink struct {
	noNetwork
	from  uint64
	nodes map[uint64]*queryExchange
}

func (l queryLink) SendRequest(to uint64, payload []byte) bool {
	return l.nodes[to] != nil && l.nodes[to].handleRequest(l.from, payload)
}

// TestQueries checks that only members are served, a limited number at a time, and that stopping
// the node ends its queries. Node 3 is unreachable, and the others do not know node 4.
func TestQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := map[uint64]*queryExchange{}
		var blocked atomic.Int32
		for _, id := range []uint64{1, 2, 4} {
			n := newNode(Options{NodeID: id, Network: queryLink{from: id, nodes: nodes},
				ServeQuery: func(ctx context.Context, query string) []byte {
					if query == "block" {
						blocked.Add(1)
						defer blocked.Add(-1)
						<-ctx.Done()
					}
					return []byte("re: " + query)
				}}.withDefaults())
			n.status.Store(&raft.Status{Members: raft.Membership{Members: []raft.Member{{ID: 1}, {ID: 2}, {ID: 3}}}})
			nodes[id] = n.queries
		}
		check := func(from, to uint64, query, want string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			got, err := nodes[from].sendQuery(ctx, to, query)
			if err != nil {
				got = []byte(err.Error())
			}
			if !strings.Contains(string(got), want) || len(nodes[from].pending) > 0 {
				t.Errorf("from %d to %d: %q, want %q; %d pending", from, to, got, want, len(nodes[from].pending))
			}
		}
		check(1, 2, "a", "re: a")
		check(1, 3, "a", "no connection")
		check(1, 4, "a", "not a member")
		check(4, 2, "a", "did not serve")
		for range maxQueriesServed {
			check(1, 2, "block", "did not respond in time")
		}
		check(1, 2, "a", "did not serve")
		close(nodes[2].lifecycle.stop)
		if synctest.Wait(); blocked.Load() != 0 {
			t.Errorf("%d queries outlive the node", blocked.Load())
		}
	})
}
