//go:build regions

package regions

import (
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestRegionsRouting measures the latencies of a client in a replica region.
func TestRegionsRouting(t *testing.T) {
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 3}, e2e.Site{Name: "ap", Nodes: 2}, e2e.Site{Name: "us", Nodes: 2})
	w.SetLinksOf("ap", e2e.WanLink(150*time.Millisecond))
	w.SetLink("eu", "us", e2e.WanLink(80*time.Millisecond))
	v := w.NewRemoteClient(client.Options{})
	v.SetLink("eu", e2e.WanLink(80*time.Millisecond))
	v.SetLink("ap", e2e.WanLink(150*time.Millisecond))
	read := v.StaleRead(0)
	measure := func(what, region string, request func() error) {
		v.AwaitServedBy(region, request)
		var took []time.Duration
		for began := time.Now(); time.Since(began) < 3*time.Second; {
			took = append(took, v.AwaitServedBy(region, request))
		}
		slices.Sort(took)
		t.Logf("%d %s: p50 %v, p99 %v, most %v", len(took), what, took[len(took)/2], took[len(took)*99/100], took[len(took)-1])
	}
	measure("writes", "eu", v.Write)
	measure("stale reads", "us", read)
	for name, line := range map[string]e2e.Condition{"silent": {Stalled: true}, "cut off": {Cut: true}, "slow": e2e.WanLink(300 * time.Millisecond)} {
		var away, back time.Duration
		for range 5 {
			v.SetLink("us", line)
			away = max(away, v.AwaitServedBy("eu", read))
			v.SetLink("us", e2e.Condition{})
			back = max(back, v.AwaitServedBy("us", read))
		}
		t.Logf("its region is %s: served elsewhere after %v, back after %v (the worst of 5)", name, away, back)
		if away > 2*time.Second {
			t.Error("that is more than 2 s")
		}
	}
}
