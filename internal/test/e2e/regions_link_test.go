//go:build regions

package e2e

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// awaitCopies waits until all replicas have the log of the first node.
func (w *multiRegion) awaitCopies() {
	want := w.nodes[0].status().LastIndex
	eventuallyIn(w.t, 90*time.Second, func() string {
		for _, p := range w.nodes[1:] {
			var st clusterStatus
			if err := p.getJSON("/cluster/status", &st); err != nil || st.LastIndex < want {
				return fmt.Sprintf("node %d has %d of %d entries (%v); %d bytes were carried", p.id, st.LastIndex, want, err, w.bytesSent("eu", "us"))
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
		w := formMultiRegion(t, []string{"SCRIBE_REGIONS_COMPRESS=" + compress}, site{"eu", 1}, site{"us", 1})
		w.setLink("eu", "us", wanLink(80*time.Millisecond))
		cost := func(writes int, value func(int) string) float64 {
			before := w.bytesSent("eu", "us")
			for n := range writes {
				w.nodes[0].put(fmt.Sprintf("orders/%06d", n), value(n))
			}
			w.awaitCopies()
			return float64(w.bytesSent("eu", "us")-before) / float64(writes)
		}
		small[i] = cost(2000, func(n int) string {
			return fmt.Sprintf(`{"order":%d,"customer":"customer-%d","status":"shipped","currency":"EUR","amount":%d,`+
				`"address":{"street":"Harbour Road","city":"Lisbon"},"carrier":"overnight express"}`, n, rand.N(1000), rand.N(100000))
		})
		random[i] = cost(64, func(n int) string { return string(noise(128<<10, fmt.Sprint(n))) })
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
			w := formMultiRegion(t, append(noCompaction(), fmt.Sprint("SCRIBE_REGIONS_BYTES_PER_SECOND=", c.rate), "SCRIBE_STORAGE_SEAL_BYTES=4MiB",
				"SCRIBE_STORAGE_KEEP_LOG_BYTES="+c.keepLog), site{"eu", 1}, site{"us", 2})
			w.setLink("eu", "us", wanLink(80*time.Millisecond))
			leader := w.nodes[0]
			for _, p := range w.regions["us"] {
				p.stop()
			}
			at := leader.status().LastIndex
			for n := range c.values {
				leader.put(fmt.Sprint("noise/", n), string(noise(128<<10, fmt.Sprint(n))))
			}
			leader.seal()
			eventually(t, func() string {
				if c.keepLog == "0" && leader.status().FirstIndex <= at+1 || leader.mustMetric("scribe_transport_connected") > 0 {
					return "the log is not trimmed, or a connection is left"
				}
				return ""
			})
			const link = "scribe_transport_link_"
			before, broken, began := w.bytesSent("eu", "us"), leader.mustMetric(link+"broken_total"), time.Now()
			for _, p := range w.regions["us"] {
				p.start()
			}
			w.awaitCopies()
			bytes, took := float64(w.bytesSent("eu", "us")-before), time.Since(began).Seconds()
			share, copies := bytes/took/float64(c.rate), bytes/float64(c.values<<17)
			t.Logf("%.2f copies in %.1f s at %.1f%% of %d KiB/s; concurrent round trip %.0f ms", copies, took, 100*share, c.rate>>10,
				1000*leader.mustMetric(link+"round_trip_seconds", `peer="2"`))
			if broken = leader.mustMetric(link+"broken_total") - broken; share > 1.02 || copies > 1.2 || broken > 0 {
				t.Errorf("the rate limit was exceeded, bytes were resent, or connections broke (%v)", broken)
			}
		})
	}
}
