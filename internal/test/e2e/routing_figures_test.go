//go:build regions

package e2e

import (
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// TestRegionsRouting measures a client that stands in a region of replicas.
func TestRegionsRouting(t *testing.T) {
	w := formWorld(t, nil, site{"eu", 3}, site{"ap", 2}, site{"us", 2})
	w.around("ap", ocean(150*time.Millisecond))
	w.apart("eu", "us", ocean(80*time.Millisecond))
	v := w.visitor(client.Options{})
	v.line("eu", ocean(80*time.Millisecond))
	v.line("ap", ocean(150*time.Millisecond))
	read := v.reads(0)
	measure := func(what, region string, request func() error) {
		v.reaches(region, request)
		var took []time.Duration
		for began := time.Now(); time.Since(began) < 3*time.Second; {
			took = append(took, v.reaches(region, request))
		}
		slices.Sort(took)
		t.Logf("%d %s: p50 %v, p99 %v, most %v", len(took), what, took[len(took)/2], took[len(took)*99/100], took[len(took)-1])
	}
	measure("writes", "eu", v.write)
	measure("stale reads", "us", read)
	for name, line := range map[string]condition{"silent": {stalled: true}, "cut off": {cut: true}, "slow": ocean(300 * time.Millisecond)} {
		var away, back time.Duration
		for range 5 {
			v.line("us", line)
			away = max(away, v.reaches("eu", read))
			v.line("us", condition{})
			back = max(back, v.reaches("us", read))
		}
		t.Logf("its region is %s: served elsewhere after %v, back after %v (the worst of 5)", name, away, back)
		if away > 2*time.Second {
			t.Error("that is more than 2 s")
		}
	}
}
