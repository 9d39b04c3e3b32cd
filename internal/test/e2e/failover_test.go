package e2e

import (
	"fmt"
	"net/http"
	"sort"
	"strings"
	"testing"
	"time"
)

// TestFailover repeatedly kills the leader and measures the time until the other nodes acknowledge
// a new write.
func TestFailover(t *testing.T) {
	c := formCluster(t, clusterOptions{})
	f := c.startTraffic("failover", 6, 500, c.nodes...)
	client := newHTTPClient(t)
	var took, gaps []time.Duration
	rounds := *kills
	if raceEnabled {
		rounds = min(rounds, 3)
	}
	for n := range rounds {
		leader := c.leader()
		others := c.except(leader)
		f.setTargets(others...)
		f.awaitAck(time.Now())
		killed := time.Now()
		leader.kill()
		first := c.awaitWrite(client, fmt.Sprintf("probe/%d", n), others...)
		took = append(took, first.Sub(killed))
		f.awaitAck(first)
		gap, _ := f.longestGap(killed, time.Now())
		gaps = append(gaps, gap)
		leader.start()
		c.awaitReady(leader)
		f.setTargets(c.nodes...)
	}
	f.end()
	sort.Slice(took, func(i, j int) bool { return took[i] < took[j] })
	sort.Slice(gaps, func(i, j int) bool { return gaps[i] < gaps[j] })
	t.Logf("%d kills: first write after %s; median %v, at most %v", rounds, formatDurations(took), quantile(took, 0.5).Round(time.Millisecond),
		took[len(took)-1].Round(time.Millisecond))
	t.Logf("existing writers stalled for %s; median %v", formatDurations(gaps), quantile(gaps, 0.5).Round(time.Millisecond))
	wantWithin(t, "median from the kill to the next write", quantile(took, 0.5), 1500*time.Millisecond)
	wantWithin(t, "longest from a kill to the next write", took[len(took)-1], 3*time.Second)
	wantWithin(t, "median stall of existing writers", quantile(gaps, 0.5), 1500*time.Millisecond)
	wantWithin(t, "longest stall of existing writers", gaps[len(gaps)-1], 3*time.Second)
	c.awaitReady(c.nodes...)
	f.verify(t, c.replayAll(c.nodes...))
}

func formatDurations(times []time.Duration) string {
	texts := make([]string, len(times))
	for i, d := range times {
		texts[i] = d.Round(time.Millisecond).String()
	}
	return strings.Join(texts, " ")
}

// awaitWrite sends a write every 20 ms to the nodes in turn and returns the time of the first
// acknowledgement. It does not wait for the other writes.
func (c *cluster) awaitWrite(client *http.Client, name string, nodes ...*peer) time.Time {
	c.t.Helper()
	first := make(chan time.Time, 1)
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	deadline := time.After(waitTimeout)
	for n := 0; ; n++ {
		go func() {
			_, v, _ := nodes[n%len(nodes)].attempt(client, waitTimeout, "PUT", fmt.Sprintf("/v1/kv/%s/%d", name, n), []byte("x"))
			if v == definite {
				select {
				case first <- time.Now():
				default:
				}
			}
		}()
		select {
		case at := <-first:
			return at
		case <-deadline:
			c.t.Fatalf("no write was acknowledged in %v", waitTimeout)
		case <-ticker.C:
		}
	}
}
