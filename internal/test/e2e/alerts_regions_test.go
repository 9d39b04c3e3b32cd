//go:build alerts

package e2e

import (
	"strings"
	"testing"
	"time"
)

func TestDrillRegions(t *testing.T) {
	t.Parallel()
	w := formMultiRegion(t, append(sharedDirStore(t), slowElections()...), site{"eu", 1}, site{"us", 2})
	far := func() { w.setLink("eu", "us", wanLink(150*time.Millisecond)) }
	far()
	d, leader := newDrill(t, w.cluster), w.leader()

	// Latency alone must not trigger an alert, even for writes sent through a replica.
	d.monitor.await("all rules have had time to fire", func() bool {
		for _, p := range w.nodes {
			p.put("k", "v")
		}
		return len(d.monitor.query(`count_over_time(up[1m]) > 20`)) > 0
	})
	fired := d.monitor.alertsEverIn("firing", "drill")
	if delete(fired, "ScribeDiskFillingUp"); len(fired) > 0 { // other processes write to that disk too
		t.Errorf("alerts fired for healthy replicas: %v", fired)
	}
	variables := strings.NewReplacer("$job", "scribe", "$namespace", "", "$cluster", "drill", "$__rate_interval", "1m")
	for _, expr := range dashboardQueries(t) {
		if strings.Contains(expr, "peer_region") && len(d.monitor.query(variables.Replace(expr))) == 0 {
			t.Errorf("the dashboard has no data for %s", expr)
		}
	}

	w.setLinksOf("us", condition{cut: true})
	d.respond("ScribeRegionUnreachable", leader, `(?m)^us .* silent for`, far)

	w.setLinksOf("us", condition{rate: 32 << 10})
	d.provoke = func() { leader.put("k", string(noise(400<<10, time.Now().String()))) }
	d.respond("ScribeRegionBehind", leader, `(?m)^us .* MiB .* follows`, far)
}

func TestDrillFenced(t *testing.T) {
	t.Parallel()
	w := formMultiRegion(t, sharedDirStore(t), site{"eu", 1}, site{"us", 1})
	d, lost, survivor := newDrill(t, w.cluster), w.nodes[0], w.nodes[1]
	w.setLinksOf("eu", condition{cut: true})
	lost.put("only-there", "v")
	lost.kill()
	d.awaitAlert("ScribeRegionUnreachable")
	if _, out := d.shell.try("scribe doctor"); !strings.Contains(out, "scribe region failover") {
		t.Errorf("scribe doctor does not suggest a failover:\n%s", out)
	}
	survivor.cli(0, "region", "failover", "--yes")
	w.links.heal()
	lost.start()
	d.awaitAlert("ScribeMemberFenced")
	d.shell.env = append(d.shell.env, "NODE="+lost.url(""))
	for _, line := range []string{"scribe doctor", "scribe doctor --endpoint $NODE", "scribe region --endpoint $NODE"} {
		_, out := d.shell.try(line)
		if t.Logf("$ %s\n%s", line, out); !strings.Contains(out, "scribe region failback") || strings.Contains(out, "different clusters") {
			t.Errorf("%s does not suggest a failback", line)
		}
	}
	d.respond("ScribeMemberFenced", lost, `(?s)is fenced.*only-there`, nil)
}
