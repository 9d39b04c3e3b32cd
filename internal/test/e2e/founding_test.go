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

// TestEmptiedFoundersFoundNothing: two of three founders lose their directories, at any time and in any order, and start with
// the flags that they always had. They never answer for the ledger that was, nor take a write.
func TestEmptiedFoundersFoundNothing(t *testing.T) {
	t.Parallel() // most of its time it waits
	random := rand.New(rand.NewPCG(*faultSeed, 15))
	for round := range *foundings {
		c := formCluster(t, clusterOptions{})
		kept := c.nodes[round%3]
		mustPut(t, kept, "a", 201)
		pause := func() { time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond) }
		order := random.Perm(3)
		alone := random.IntN(2) == 0 // whether the third is down as well, and comes back in any order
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
			if p := c.nodes[i]; !p.running() {
				pause()
				p.start()
			}
			emptied(t, c, kept)
		}
		for _, p := range c.nodes {
			if p == kept {
				continue
			}
			eventually(t, func() string {
				_, body, err := says(p, http.MethodGet, "/health")
				if !strings.Contains(body, fmt.Sprintf("scribe leave %d", p.id)) {
					return fmt.Sprintf("node %d does not say what to do: %s, %v", p.id, body, err)
				}
				return ""
			})
		}
		emptied(t, c, kept)
		if status, body, err := says(kept, http.MethodGet, "/v1/kv/a?consistency=stale"); err != nil || status != 200 && status != 503 {
			t.Errorf("the one that kept its data answers %d %s, %v", status, body, err)
		}
		for _, p := range c.nodes {
			p.kill()
		}
	}
}

// emptied holds what nodes without data answer against what was acknowledged.
func emptied(t *testing.T, c *cluster, kept *peer) {
	t.Helper()
	for _, p := range c.nodes {
		for _, path := range []string{"/v1/kv/a", "/v1/kv/a?consistency=stale", "/v1/entries?from=0"} {
			if status, body, err := says(p, http.MethodGet, path); p != kept && err == nil && status != 503 {
				t.Fatalf("node %d, which is empty, answers %s: %d %s", p.id, path, status, body)
			}
		}
		if status, body, err := says(p, http.MethodPut, "/v1/kv/b"); p != kept && err == nil && status != 503 {
			t.Fatalf("node %d, which is empty, takes a write: %d %s", p.id, status, body)
		}
	}
}

func mustPut(t *testing.T, p *peer, key string, want int) {
	t.Helper()
	if status, body, err := says(p, http.MethodPut, "/v1/kv/"+key); err != nil || status != want {
		t.Fatalf("node %d: %d %s, %v", p.id, status, body, err)
	}
}

// says is what a node says within a moment. No node does to wait for the end of it.
func says(p *peer, method, path string) (status int, body string, err error) {
	r, err := http.NewRequest(method, "http://"+p.addr+path, strings.NewReader(map[string]string{http.MethodPut: "v"}[method]))
	if err != nil {
		return 0, "", err
	}
	resp, err := quick.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b), err
}

// TestEmptiedBootstrap: the founder of a cluster that others have joined comes back with an empty directory, and founds no
// second one beside them.
func TestEmptiedBootstrap(t *testing.T) {
	c := newCluster(t, clusterOptions{nodes: 1})
	first := c.nodes[0]
	first.args = append(first.args[:len(first.args)-2], "--bootstrap")
	first.start()
	c.awaitReady(first)
	joined := c.joiner(first)
	joined.start()
	c.awaitReady(joined)
	eventually(t, func() string {
		var st clusterStatus
		if err := first.ask("/cluster/status", &st); err != nil || len(st.Members) != 2 {
			return fmt.Sprintf("%+v, %v", st, err)
		}
		return ""
	})
	mustPut(t, first, "a", 201)
	first.kill()
	first.wipe()
	first.start()
	eventually(t, func() string {
		status, body, err := says(first, http.MethodGet, "/health")
		if status != 503 || !strings.Contains(body, "scribe leave 1") {
			return fmt.Sprintf("%d %s, %v", status, body, err)
		}
		return ""
	})
	emptied(t, c, joined)
}

// TestAbsentFounder: founders wait for each other, say for whom, and begin without one that is said to be absent. It joins later.
func TestAbsentFounder(t *testing.T) {
	c := newCluster(t, clusterOptions{})
	c.nodes[0].start()
	c.nodes[1].start()
	eventually(t, func() string {
		status, body, err := says(c.nodes[0], http.MethodGet, "/readyz")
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
	_, body, err := says(late, http.MethodGet, "/v1/kv/a")
	if err != nil || body != "v" {
		t.Errorf("%q, %v", body, err)
	}
	var st struct {
		Members []json.RawMessage `json:"members"`
	}
	if err := late.ask("/cluster/status", &st); err != nil || len(st.Members) != 3 {
		t.Errorf("%+v, %v", st, err)
	}
}
