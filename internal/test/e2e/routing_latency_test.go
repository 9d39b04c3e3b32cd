//go:build regions

package e2e

import (
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// TestRegionsRouting measures the latencies of a client in a replica region.
func TestRegionsRouting(t *testing.T) {
	w := formMultiRegion(t, nil, site{"eu", 3}, site{"ap", 2}, site{"us", 2})
	w.setLinksOf("ap", wanLink(150*time.Millisecond))
	w.setLink("eu", "us", wanLink(80*time.Millisecond))
	v := w.newRemoteClient(client.Options{})
	v.setLink("eu", wanLink(80*time.Millisecond))
	v.setLink("ap", wanLink(150*time.Millisecond))
	read := v.staleRead(0)
	measure := func(what, region string, request func() error) {
		v.awaitServedBy(region, request)
		var took []time.Duration
		for began := time.Now(); time.Since(began) < 3*time.Second; {
			took = append(took, v.awaitServedBy(region, request))
		}
		slices.Sort(took)
		t.Logf("%d %s: p50 %v, p99 %v, most %v", len(took), what, took[len(took)/2], took[len(took)*99/100], took[len(took)-1])
	}
	measure("writes", "eu", v.write)
	measure("stale reads", "us", read)
	for name, line := range map[string]condition{"silent": {stalled: true}, "cut off": {cut: true}, "slow": wanLink(300 * time.Millisecond)} {
		var away, back time.Duration
		for range 5 {
			v.setLink("us", line)
			away = max(away, v.awaitServedBy("eu", read))
			v.setLink("us", condition{})
			back = max(back, v.awaitServedBy("us", read))
		}
		t.Logf("its region is %s: served elsewhere after %v, back after %v (the worst of 5)", name, away, back)
		if away > 2*time.Second {
			t.Error("that is more than 2 s")
		}
	}
}
