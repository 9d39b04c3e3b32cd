//go:build alerts

package e2e

import (
	"strings"
	"testing"
	"time"
)

func TestDrillRegions(t *testing.T) {
	t.Parallel()
	w := formWorld(t, append(small(), calmElections()...), site{"eu", 1}, site{"us", 2})
	far := func() { w.apart("eu", "us", ocean(150*time.Millisecond)) }
	far()
	d, leader := newDrill(t, w.cluster), w.leader()

	// Distance alone is no trouble, also for those who write through a replica.
	d.monitor.await("all rules have had time to fire", func() bool {
		for _, p := range w.nodes {
			p.put("k", "v")
		}
		return len(d.monitor.query(`count_over_time(up[1m]) > 20`)) > 0
	})
	fired := d.monitor.ever("firing", "drill")
	if delete(fired, "ScribeDiskFillingUp"); len(fired) > 0 { // other programs write to that disk too
		t.Errorf("for healthy replicas fired: %v", fired)
	}
	variables := strings.NewReplacer("$job", "scribe", "$namespace", "", "$cluster", "drill", "$__rate_interval", "1m")
	for _, expr := range dashboardQueries(t) {
		if strings.Contains(expr, "peer_region") && len(d.monitor.query(variables.Replace(expr))) == 0 {
			t.Errorf("the dashboard has no data for %s", expr)
		}
	}

	w.around("us", condition{cut: true})
	d.respond("ScribeRegionUnreachable", leader, `(?m)^us .* silent for`, far)

	w.around("us", condition{rate: 32 << 10})
	d.provoke = func() { leader.put("k", string(noise(400<<10, time.Now().String()))) }
	d.respond("ScribeRegionBehind", leader, `(?m)^us .* MiB .* follows`, far)
}
