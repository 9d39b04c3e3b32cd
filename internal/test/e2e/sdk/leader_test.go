//go:build sdk

package sdk

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// sdkWritesToLeader checks that writes find the leader and follow it, while reads stay at the first
// endpoint. A gateway in front of each node notes where the requests arrive.
func sdkWritesToLeader(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	e2e.AwaitSigningKey(t, c.Nodes...)
	leader, group := c.Leader(), newDriverGroup(t)
	first, successor := c.Except(leader)[0], c.Except(leader)[1]
	verify := sdkRequest{"verify": []string{leader.VerifierKey()}}

	// arrivals has the node of the latest request, by its language and whether it writes.
	type requestKind struct {
		language string
		isWrite  bool
	}
	var arrivals sync.Map
	urlOf := func(d *driver, node *e2e.Peer) string {
		g := startGateway(t, node.Process)
		g.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
			if strings.HasPrefix(r.URL.Path, "/v1/") {
				arrivals.Store(requestKind{d.name, isWrite(r)}, node)
			}
			return http.DefaultTransport.RoundTrip(r)
		}))
		return g.url
	}
	hasArrivedAt := func(d *driver, isWrite bool, node *e2e.Peer) bool {
		latest, _ := arrivals.Load(requestKind{d.name, isWrite})
		return latest == node
	}
	awaitWritesAt := func(t *testing.T, d *driver, node *e2e.Peer) {
		e2e.Eventually(t, func() string {
			for range 3 {
				d.write(putRequest(d.name, "v"))
				if !hasArrivedAt(d, true, node) {
					return fmt.Sprint("a write has not arrived at node ", node.ID)
				}
			}
			return ""
		})
	}
	dead := startGateway(t, leader.Process)
	dead.use(roundTripFunc(func(*http.Request) (*http.Response, error) { return nil, errLost }))

	group.run("found", func(t *testing.T, d *driver) {
		d.open(verify, urlOf(d, first), dead.url, urlOf(d, successor), urlOf(d, leader))
		awaitWritesAt(t, d, leader)
	})

	successor.Do("POST", "/cluster/transfer", fmt.Appendf(nil, `{"node_id":%d}`, successor.ID)).WantStatus(200)
	group.run("moved", func(t *testing.T, d *driver) {
		awaitWritesAt(t, d, successor)

		d.write(keyRequest("get", d.name))
		choosesByLatency := d.name == "go"
		if !choosesByLatency && !hasArrivedAt(d, false, first) {
			t.Error("a read has left the first endpoint")
		}
	})

	group.run("absent", func(t *testing.T, d *driver) {
		d.open(verify, urlOf(d, first), dead.url, urlOf(d, leader))
		for range 10 {
			d.write(putRequest(d.name, "v"))
			if !hasArrivedAt(d, true, first) {
				t.Fatal("a write has left the first endpoint, although no endpoint is the leader")
			}
		}
	})
}
