package smoke

import (
	"fmt"
	"net/http"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestFailover repeatedly kills the leader and measures the time until the other nodes acknowledge
// a new write.
func TestFailover(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	f := c.StartTraffic("failover", 6, 500, c.Nodes...)
	client := e2e.NewHTTPClient(t)
	var took, gaps []time.Duration
	rounds := *e2e.Kills
	if e2e.RaceEnabled {
		rounds = min(rounds, 3)
	}
	for n := range rounds {
		leader := c.Leader()
		others := c.Except(leader)
		f.SetTargets(others...)
		f.AwaitAck(time.Now())
		killed := time.Now()
		leader.Kill()
		first := awaitWrite(c, client, fmt.Sprintf("probe/%d", n), others...)
		took = append(took, f.TimeBetween(killed, first))
		f.AwaitAck(first)
		gap, _ := f.LongestGap(killed, time.Now())
		gaps = append(gaps, gap)
		leader.Start()
		c.AwaitReady(leader)
		f.SetTargets(c.Nodes...)
	}
	f.End()
	sort.Slice(took, func(i, j int) bool { return took[i] < took[j] })
	sort.Slice(gaps, func(i, j int) bool { return gaps[i] < gaps[j] })
	t.Logf("%d kills: first write after %s; median %v, at most %v", rounds, formatDurations(took), e2e.Quantile(took, 0.5).Round(time.Millisecond),
		took[len(took)-1].Round(time.Millisecond))
	t.Logf("existing writers stalled for %s; median %v", formatDurations(gaps), e2e.Quantile(gaps, 0.5).Round(time.Millisecond))
	e2e.WantWithin(t, "median from the kill to the next write", e2e.Quantile(took, 0.5), 1500*time.Millisecond)
	e2e.WantWithin(t, "longest from a kill to the next write", took[len(took)-1], 3*time.Second)
	e2e.WantWithin(t, "median stall of existing writers", e2e.Quantile(gaps, 0.5), 1500*time.Millisecond)
	e2e.WantWithin(t, "longest stall of existing writers", gaps[len(gaps)-1], 3*time.Second)
	c.AwaitReady(c.Nodes...)
	f.Verify(t, c.ReplayAll(c.Nodes...))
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
func awaitWrite(c *e2e.Cluster, client *http.Client, name string, nodes ...*e2e.Peer) time.Time {
	c.T.Helper()
	first := make(chan time.Time, 1)
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	deadline := time.After(e2e.WaitTimeout)
	for n := 0; ; n++ {
		go func() {
			_, v, _ := nodes[n%len(nodes)].Attempt(client, e2e.WaitTimeout, "PUT", fmt.Sprintf("/v1/kv/%s/%d", name, n), []byte("x"))
			if v == e2e.Definite {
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
			c.T.Fatalf("no write was acknowledged in %v", e2e.WaitTimeout)
		case <-ticker.C:
		}
	}
}
