//go:build regions

package regions

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// awaitCopies waits until all replicas have the log of the first node.
func awaitCopies(w *e2e.MultiRegion) {
	want := w.Nodes[0].Status().LastIndex
	testkit.Eventually(w.T, 90*time.Second, func() string {
		for _, p := range w.Nodes[1:] {
			var st e2e.ClusterStatus
			if err := p.GetJSON("/cluster/status", &st); err != nil || st.LastIndex < want {
				return fmt.Sprintf("node %d has %d of %d entries (%v); %d bytes were carried", p.ID, st.LastIndex, want, err, w.BytesSent("eu", "us"))
			}
		}
		return ""
	})
}

// TestRegionsCompression measures the bytes on the link for the same writes with and without
// compression.
func TestRegionsCompression(t *testing.T) {
	var small, random [2]float64
	for i, compress := range []string{"false", "true"} {
		w := e2e.FormMultiRegion(t, []string{"SCRIBE_REGIONS_COMPRESS=" + compress}, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1})
		w.SetLink("eu", "us", e2e.WanLink(80*time.Millisecond))
		cost := func(writes int, value func(int) string) float64 {
			before := w.BytesSent("eu", "us")
			for n := range writes {
				w.Nodes[0].Put(fmt.Sprintf("orders/%06d", n), value(n))
			}
			awaitCopies(w)
			return float64(w.BytesSent("eu", "us")-before) / float64(writes)
		}
		small[i] = cost(2000, func(n int) string {
			return fmt.Sprintf(`{"order":%d,"customer":"customer-%d","status":"shipped","currency":"EUR","amount":%d,`+
				`"address":{"street":"Harbour Road","city":"Lisbon"},"carrier":"overnight express"}`, n, rand.N(1000), rand.N(100000))
		})
		random[i] = cost(64, func(n int) string { return string(e2e.Noise(128<<10, fmt.Sprint(n))) })
	}
	t.Logf("bytes for each write, plain and compressed: JSON %.0f (%.1f times fewer), noise of 128 KiB %.0f", small, small[0]/small[1], random)
	if small[1] > small[0]/2 || random[1] > random[0]*1.01 {
		t.Error("JSON does not shrink to a half, or noise grows by more than 1%")
	}
}

// TestRegionsBound has two replicas catch up under regions.bytes_per_second, from the log and from
// segments.
func TestRegionsBound(t *testing.T) {
	for _, c := range []struct {
		name, keepLog string
		rate, values  int
	}{{"log", "64MiB", 1 << 20, 64}, {"segments", "0", 4 << 20, 256}, {"least", "0", 256 << 10, 40}} {
		t.Run(c.name, func(t *testing.T) {
			w := e2e.FormMultiRegion(t, append(e2e.NoCompaction(), fmt.Sprint("SCRIBE_REGIONS_BYTES_PER_SECOND=", c.rate), "SCRIBE_STORAGE_SEAL_BYTES=4MiB",
				"SCRIBE_STORAGE_KEEP_LOG_BYTES="+c.keepLog), e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 2})
			w.SetLink("eu", "us", e2e.WanLink(80*time.Millisecond))
			leader := w.Nodes[0]
			for _, p := range w.Regions["us"] {
				p.Stop()
			}
			at := leader.Status().LastIndex
			for n := range c.values {
				leader.Put(fmt.Sprint("noise/", n), string(e2e.Noise(128<<10, fmt.Sprint(n))))
			}
			leader.Seal()
			e2e.Eventually(t, func() string {
				if c.keepLog == "0" && leader.Status().FirstIndex <= at+1 || leader.MustMetric("scribe_transport_connected") > 0 {
					return "the log is not trimmed, or a connection is left"
				}
				return ""
			})
			const link = "scribe_transport_link_"
			before, broken, began := w.BytesSent("eu", "us"), leader.MustMetric(link+"broken_total"), time.Now()
			for _, p := range w.Regions["us"] {
				p.Start()
			}
			awaitCopies(w)
			bytes, took := float64(w.BytesSent("eu", "us")-before), time.Since(began).Seconds()
			share, copies := bytes/took/float64(c.rate), bytes/float64(c.values<<17)
			t.Logf("%.2f copies in %.1f s at %.1f%% of %d KiB/s; concurrent round trip %.0f ms", copies, took, 100*share, c.rate>>10,
				1000*leader.MustMetric(link+"round_trip_seconds", `peer="2"`))
			if broken = leader.MustMetric(link+"broken_total") - broken; share > 1.02 || copies > 1.2 || broken > 0 {
				t.Errorf("the rate limit was exceeded, bytes were resent, or connections broke (%v)", broken)
			}
		})
	}
}
