package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestWipedMembersDoNotBootstrap wipes two of three initial members in random order and restarts
// them with their original flags. They must never serve a read or accept a write.
func TestWipedMembersDoNotBootstrap(t *testing.T) {
	t.Parallel() // mostly idle
	random := rand.New(rand.NewPCG(*faultSeed, 15))
	for round := range *foundings {
		c := formCluster(t, clusterOptions{})
		kept := c.nodes[round%3]
		mustPut(t, kept, "a", 201)
		pause := func() { time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond) }
		order := random.Perm(3)
		alone := random.IntN(2) == 0 // whether the third node is restarted too
		for _, i := range order {
			if p := c.nodes[i]; p != kept {
				pause()
				p.kill()
				p.wipe()
			} else if alone {
				p.kill()
			}
		}
		order = random.Perm(3)
		for _, i := range order {
			if p := c.nodes[i]; !p.isRunning() {
				pause()
				p.start()
			}
			wantWipedNodesUnavailable(t, c, kept)
		}
		for _, p := range c.nodes {
			if p == kept {
				continue
			}
			eventually(t, func() string {
				_, body, err := quickRequest(p, http.MethodGet, "/health")
				if !strings.Contains(body, fmt.Sprintf("scribe leave %d", p.id)) {
					return fmt.Sprintf("node %d does not report the remedy: %s, %v", p.id, body, err)
				}
				return ""
			})
		}
		wantWipedNodesUnavailable(t, c, kept)
		if status, body, err := quickRequest(kept, http.MethodGet, "/v1/kv/a?consistency=stale"); err != nil || status != 200 && status != 503 {
			t.Errorf("the node that kept its data returned %d %s, %v", status, body, err)
		}
		for _, p := range c.nodes {
			p.kill()
		}
	}
}

// wantWipedNodesUnavailable checks that all nodes but kept respond to reads and writes with 503.
func wantWipedNodesUnavailable(t *testing.T, c *cluster, kept *peer) {
	t.Helper()
	for _, p := range c.nodes {
		for _, path := range []string{"/v1/kv/a", "/v1/kv/a?consistency=stale", "/v1/entries?from=0"} {
			if status, body, err := quickRequest(p, http.MethodGet, path); p != kept && err == nil && status != 503 {
				t.Fatalf("wiped node %d served %s: %d %s", p.id, path, status, body)
			}
		}
		if status, body, err := quickRequest(p, http.MethodPut, "/v1/kv/b"); p != kept && err == nil && status != 503 {
			t.Fatalf("wiped node %d accepted a write: %d %s", p.id, status, body)
		}
	}
}

func mustPut(t *testing.T, p *peer, key string, want int) {
	t.Helper()
	if status, body, err := quickRequest(p, http.MethodPut, "/v1/kv/"+key); err != nil || status != want {
		t.Fatalf("node %d: %d %s, %v", p.id, status, body, err)
	}
}

// quickRequest sends a request with a short timeout, since a node that cannot serve may hold it for
// long.
func quickRequest(p *peer, method, path string) (status int, body string, err error) {
	r, err := http.NewRequest(method, "http://"+p.addr+path, strings.NewReader(map[string]string{http.MethodPut: "v"}[method]))
	if err != nil {
		return 0, "", err
	}
	resp, err := quickClient.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b), err
}

// TestWipedBootstrapNode checks that a --bootstrap node that restarts with an empty directory does
// not create a second cluster after others have joined its first.
func TestWipedBootstrapNode(t *testing.T) {
	c := newCluster(t, clusterOptions{nodes: 1})
	first := c.nodes[0]
	first.args = append(first.args[:len(first.args)-2], "--bootstrap")
	first.start()
	c.awaitReady(first)
	joined := c.addJoiner(first)
	joined.start()
	c.awaitReady(joined)
	eventually(t, func() string {
		var st clusterStatus
		if err := first.getJSON("/cluster/status", &st); err != nil || len(st.Members) != 2 {
			return fmt.Sprintf("%+v, %v", st, err)
		}
		return ""
	})
	mustPut(t, first, "a", 201)
	first.kill()
	first.wipe()
	first.start()
	eventually(t, func() string {
		status, body, err := quickRequest(first, http.MethodGet, "/health")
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
	c := newCluster(t, clusterOptions{})
	c.nodes[0].start()
	c.nodes[1].start()
	eventually(t, func() string {
		status, body, err := quickRequest(c.nodes[0], http.MethodGet, "/readyz")
		if status != 503 || !strings.Contains(body, "missing: node 3 (") || !strings.Contains(body, "--initial-absent") {
			return fmt.Sprintf("%d %s, %v", status, body, err)
		}
		return ""
	})
	for _, p := range c.nodes[:2] {
		p.kill()
		p.args = append(p.args, "--initial-absent", "3")
		p.start()
	}
	c.awaitReady(c.nodes[:2]...)
	mustPut(t, c.nodes[0], "a", 201)
	late := c.nodes[2]
	late.args = append(late.args[:len(late.args)-2], "--join", c.nodes[1].addr)
	late.start()
	c.awaitReady(late)
	_, body, err := quickRequest(late, http.MethodGet, "/v1/kv/a")
	if err != nil || body != "v" {
		t.Errorf("%q, %v", body, err)
	}
	var st struct {
		Members []json.RawMessage `json:"members"`
	}
	if err := late.getJSON("/cluster/status", &st); err != nil || len(st.Members) != 3 {
		t.Errorf("%+v, %v", st, err)
	}
}

// TestSurvivorStopsAnEmptyLedger wipes the only voter while its learner is down. The learner's
// cluster.join then names an empty ledger, and the learner has the only copy of the real one.
func TestSurvivorStopsAnEmptyLedger(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{nodes: 1})
	voter := c.nodes[0]
	learner := c.addJoiner(voter)
	learner.start("SCRIBE_CLUSTER_LEARNER=true")
	c.awaitReady(learner)
	learner.put("pay", "4200")
	learner.stop()
	voter.kill()
	voter.wipe()
	voter.start()
	c.awaitReady(voter)

	learner.start("SCRIBE_CLUSTER_LEARNER=true")
	voter.awaitHealthWith("it has stopped serving")
	if a, err := voter.try(plainClient(), "GET", "/v1/kv/pay", nil); err != nil || a.status != 503 {
		t.Errorf("the empty ledger responded with %+v, %v; want status 503", a, err)
	}
}
