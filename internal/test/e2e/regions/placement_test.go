package regions

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestPlacement runs three regions with a shared store and one placement setting. The key range of
// each segment spans all prefixes.
func TestPlacement(t *testing.T) {
	w := e2e.FormMultiRegion(t, append(e2e.NoCompaction(), "SCRIBE_TIER_DIR="+t.TempDir(), "SCRIBE_TIER_POLICY_MIN_AGE=0", "SCRIBE_TIER_POLICY_INTERVAL=100ms",
		"SCRIBE_TIER_POLICY_FETCH_READS=1", "SCRIBE_REGIONS_PLACEMENT=us=orders/us/,ap="), e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1}, e2e.Site{Name: "ap", Nodes: 1})
	eu, us, ap := w.Nodes[0], w.Nodes[1], w.Nodes[2]
	values := map[string]string{}
	for _, key := range []string{"orders/eu/1", "orders/us/1", "orders/ap/1"} {
		for _, key := range []string{"a", key, "z"} {
			values[key] = strings.Repeat(key, 1000)
			eu.Put(key, values[key])
		}
		eu.Seal()
	}
	holds := func(p *e2e.Peer, want string) {
		t.Helper()
		e2e.Eventually(t, func() string {
			var tiers []string
			for _, g := range p.Segments() {
				tiers = append(tiers, g.Tier)
			}
			files, kept := len(p.SegmentFiles()), p.MetricOr0("scribe_tier_placement_segments", `state="kept"`)
			if strings.Join(tiers, " ") != want || files != strings.Count(want, "both") || p != eu && int(kept) != files {
				return fmt.Sprintf("node %d has %v in %d files and counts %v as kept, want %s", p.ID, tiers, files, kept, want)
			}
			return ""
		})
		p.Replay()
		for key, value := range values {
			p.Get("/v1/kv/" + key).WantStatus(200).WantBody(value)
		}
	}
	holds(us, "cold both cold")
	holds(ap, "cold cold cold")
	holds(eu, "both both both")
	sent, plain := eu.MustMetric("scribe_transport_sent_bytes_total", `class="entries"`), eu.MustMetric("scribe_transport_link_plain_bytes_total")
	if sent > plain/2 {
		t.Errorf("entries took %v bytes between the regions, of %v before compression", sent, plain)
	}

	us.Stop()
	us.Start("SCRIBE_REGIONS_PLACEMENT=us=orders/eu/,us=orders/ap/*")
	w.AwaitReady(us)
	holds(us, "both cold both")
}
