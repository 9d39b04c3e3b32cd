//go:build alerts

package alerts

import (
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestDrillRegions(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, append(e2e.SharedDirStore(t), slowElections()...), e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 2})
	far := func() { w.SetLink("eu", "us", e2e.WanLink(150*time.Millisecond)) }
	far()
	d, leader := newDrill(t, w.Cluster), w.Leader()

	// Latency alone must not trigger an alert, even for writes sent through a replica.
	d.monitor.await("all rules have had time to fire", func() bool {
		for _, p := range w.Nodes {
			p.Put("k", "v")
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

	w.SetLinksOf("us", e2e.Condition{Cut: true})
	d.respond("ScribeRegionUnreachable", leader, `(?m)^us .* silent for`, far)

	w.SetLinksOf("us", e2e.Condition{Rate: 32 << 10})
	d.provoke = func() { leader.Put("k", string(e2e.Noise(400<<10, time.Now().String()))) }
	d.respond("ScribeRegionBehind", leader, `(?m)^us .* MiB .* follows`, far)
}

func TestDrillFenced(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, e2e.SharedDirStore(t), e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1})
	d, lost, survivor := newDrill(t, w.Cluster), w.Nodes[0], w.Nodes[1]
	w.SetLinksOf("eu", e2e.Condition{Cut: true})
	lost.Put("only-there", "v")
	lost.Kill()
	d.awaitAlert("ScribeRegionUnreachable")
	if _, out := d.shell.Try("scribe doctor"); !strings.Contains(out, "scribe region failover") {
		t.Errorf("scribe doctor does not suggest a failover:\n%s", out)
	}
	survivor.CLI(0, "region", "failover", "--yes")
	w.Links.Heal()
	lost.Start()
	d.awaitAlert("ScribeMemberFenced")
	d.shell.Env = append(d.shell.Env, "NODE="+lost.URL(""))
	for _, line := range []string{"scribe doctor", "scribe doctor --endpoint $NODE", "scribe region --endpoint $NODE"} {
		_, out := d.shell.Try(line)
		if t.Logf("$ %s\n%s", line, out); !strings.Contains(out, "scribe region failback") || strings.Contains(out, "different clusters") {
			t.Errorf("%s does not suggest a failback", line)
		}
	}
	d.respond("ScribeMemberFenced", lost, `(?s)is fenced.*only-there`, nil)
}
