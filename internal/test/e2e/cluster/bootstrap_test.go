package cluster

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestWipedMembersDoNotBootstrap wipes two of three initial members in random order and restarts
// them with their original flags. They must never serve a read or accept a write.
func TestWipedMembersDoNotBootstrap(t *testing.T) {
	t.Parallel() // mostly idle
	for round := range *e2e.Foundings {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			t.Parallel()
			testWipedMembersDoNotBootstrap(t, round)
		})
	}
}

func testWipedMembersDoNotBootstrap(t *testing.T, round int) {
	random := rand.New(rand.NewPCG(*e2e.FaultSeed, 15+uint64(round)))
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	kept := c.Nodes[round%3]
	mustPut(t, kept, "a", 201)
	pause := func() { time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond) }
	order := random.Perm(3)
	alone := random.IntN(2) == 0 // whether the third node is restarted too
	for _, i := range order {
		if p := c.Nodes[i]; p != kept {
			pause()
			p.Kill()
			p.Wipe()
		} else if alone {
			p.Kill()
		}
	}
	order = random.Perm(3)
	for _, i := range order {
		if p := c.Nodes[i]; !p.IsRunning() {
			pause()
			p.Start()
		}
		wantWipedNodesUnavailable(t, c, kept)
	}
	for _, p := range c.Nodes {
		if p == kept {
			continue
		}
		e2e.Eventually(t, func() string {
			_, body, err := e2e.QuickRequest(p, http.MethodGet, "/health")
			if !strings.Contains(body, fmt.Sprintf("scribe leave %d", p.ID)) {
				return fmt.Sprintf("node %d does not report the remedy: %s, %v", p.ID, body, err)
			}
			return ""
		})
	}
	wantWipedNodesUnavailable(t, c, kept)
	if status, body, err := e2e.QuickRequest(kept, http.MethodGet, "/v1/kv/a?consistency=stale"); err != nil || status != 200 && status != 503 {
		t.Errorf("the node that kept its data returned %d %s, %v", status, body, err)
	}
}

// wantWipedNodesUnavailable checks that all nodes but kept respond to reads and writes with 503.
func wantWipedNodesUnavailable(t *testing.T, c *e2e.Cluster, kept *e2e.Peer) {
	t.Helper()
	for _, p := range c.Nodes {
		for _, path := range []string{"/v1/kv/a", "/v1/kv/a?consistency=stale", "/v1/entries?from=0"} {
			if status, body, err := e2e.QuickRequest(p, http.MethodGet, path); p != kept && err == nil && status != 503 {
				t.Fatalf("wiped node %d served %s: %d %s", p.ID, path, status, body)
			}
		}
		if status, body, err := e2e.QuickRequest(p, http.MethodPut, "/v1/kv/b"); p != kept && err == nil && status != 503 {
			t.Fatalf("wiped node %d accepted a write: %d %s", p.ID, status, body)
		}
	}
}

func mustPut(t *testing.T, p *e2e.Peer, key string, want int) {
	t.Helper()
	if status, body, err := e2e.QuickRequest(p, http.MethodPut, "/v1/kv/"+key); err != nil || status != want {
		t.Fatalf("node %d: %d %s, %v", p.ID, status, body, err)
	}
}

// TestWipedBootstrapNode checks that a --bootstrap node that restarts with an empty directory does
// not create a second cluster after others have joined its first.
func TestWipedBootstrapNode(t *testing.T) {
	t.Parallel()
	c := e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 1})
	first := c.Nodes[0]
	first.Args = append(first.Args[:len(first.Args)-2], "--bootstrap")
	first.Start()
	c.AwaitReady(first)
	joined := c.AddJoiner(first)
	joined.Start()
	c.AwaitReady(joined)
	e2e.Eventually(t, func() string {
		var st e2e.ClusterStatus
		if err := first.GetJSON("/cluster/status", &st); err != nil || len(st.Members) != 2 {
			return fmt.Sprintf("%+v, %v", st, err)
		}
		return ""
	})
	mustPut(t, first, "a", 201)
	first.Kill()
	first.Wipe()
	first.Start()
	e2e.Eventually(t, func() string {
		status, body, err := e2e.QuickRequest(first, http.MethodGet, "/health")
		if status != 503 || !strings.Contains(body, "scribe leave 1") {
			return fmt.Sprintf("%d %s, %v", status, body, err)
		}
		return ""
	})
	wantWipedNodesUnavailable(t, c, joined)
}

// TestInitialMemberAbsent checks that initial members wait for each other, report who is missing,
// and start without a member declared absent, which joins later.
func TestInitialMemberAbsent(t *testing.T) {
	t.Parallel()
	c := e2e.NewCluster(t, e2e.ClusterOptions{})
	c.Nodes[0].Start()
	c.Nodes[1].Start()
	e2e.Eventually(t, func() string {
		status, body, err := e2e.QuickRequest(c.Nodes[0], http.MethodGet, "/readyz")
		if status != 503 || !strings.Contains(body, "missing: node 3 (") || !strings.Contains(body, "--initial-absent") {
			return fmt.Sprintf("%d %s, %v", status, body, err)
		}
		return ""
	})
	for _, p := range c.Nodes[:2] {
		p.Kill()
		p.Args = append(p.Args, "--initial-absent", "3")
		p.Start()
	}
	c.AwaitReady(c.Nodes[:2]...)
	mustPut(t, c.Nodes[0], "a", 201)
	late := c.Nodes[2]
	late.Args = append(late.Args[:len(late.Args)-2], "--join", c.Nodes[1].Addr)
	late.Start()
	c.AwaitReady(late)
	_, body, err := e2e.QuickRequest(late, http.MethodGet, "/v1/kv/a")
	if err != nil || body != "v" {
		t.Errorf("%q, %v", body, err)
	}
	var st struct {
		Members []json.RawMessage `json:"members"`
	}
	if err := late.GetJSON("/cluster/status", &st); err != nil || len(st.Members) != 3 {
		t.Errorf("%+v, %v", st, err)
	}
}

// TestSurvivorStopsAnEmptyLedger wipes the only voter while its learner is down. The learner's
// cluster.join then names an empty ledger, and the learner has the only copy of the real one.
func TestSurvivorStopsAnEmptyLedger(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1})
	voter := c.Nodes[0]
	learner := c.AddJoiner(voter)
	learner.Start("SCRIBE_CLUSTER_LEARNER=true")
	c.AwaitReady(learner)
	learner.Put("pay", "4200")
	learner.Stop()
	voter.Kill()
	voter.Wipe()
	voter.Start()
	c.AwaitReady(voter)

	learner.Start("SCRIBE_CLUSTER_LEARNER=true")
	voter.AwaitHealthWith("it has stopped serving")
	if a, err := voter.Try(e2e.PlainClient(), "GET", "/v1/kv/pay", nil); err != nil || a.Status != 503 {
		t.Errorf("the empty ledger responded with %+v, %v; want status 503", a, err)
	}
}
