//go:build alerts

package e2e

import (
	"strings"
	"testing"
	"time"
)

func TestDrillRegions(t *testing.T) {
	t.Parallel()
	w := formWorld(t, append(onFolder(t), calmElections()...), site{"eu", 1}, site{"us", 2})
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

func TestDrillFenced(t *testing.T) {
	t.Parallel()
	w := formWorld(t, onFolder(t), site{"eu", 1}, site{"us", 1})
	d, lost, survivor := newDrill(t, w.cluster), w.nodes[0], w.nodes[1]
	w.around("eu", condition{cut: true})
	lost.put("only-there", "v")
	lost.kill()
	d.awaitAlert("ScribeRegionUnreachable")
	if _, out := d.shell.try("scribe doctor"); !strings.Contains(out, "scribe region failover") {
		t.Errorf("scribe doctor does not lead to the fail-over:\n%s", out)
	}
	survivor.cli(0, "region", "failover", "--yes")
	w.links.heal()
	lost.start()
	d.awaitAlert("ScribeMemberFenced")
	d.shell.env = append(d.shell.env, "NODE="+lost.url(""))
	for _, line := range []string{"scribe doctor", "scribe doctor --endpoint $NODE", "scribe region --endpoint $NODE"} {
		_, out := d.shell.try(line)
		if t.Logf("$ %s\n%s", line, out); !strings.Contains(out, "scribe region failback") || strings.Contains(out, "different clusters") {
			t.Errorf("%s does not lead to the fail-back", line)
		}
	}
	d.respond("ScribeMemberFenced", lost, `(?s)is fenced.*only-there`, nil)
}
