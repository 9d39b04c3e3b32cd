package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// TestPlacement runs three regions with a shared store and one placement setting. The key range of
// each segment spans all prefixes.
func TestPlacement(t *testing.T) {
	w := formMultiRegion(t, append(noCompaction(), "SCRIBE_TIER_DIR="+t.TempDir(), "SCRIBE_TIER_POLICY_MIN_AGE=0", "SCRIBE_TIER_POLICY_INTERVAL=100ms",
		"SCRIBE_TIER_POLICY_FETCH_READS=1", "SCRIBE_REGIONS_PLACEMENT=us=orders/us/,ap="), site{"eu", 1}, site{"us", 1}, site{"ap", 1})
	eu, us, ap := w.nodes[0], w.nodes[1], w.nodes[2]
	values := map[string]string{}
	for _, key := range []string{"orders/eu/1", "orders/us/1", "orders/ap/1"} {
		for _, key := range []string{"a", key, "z"} {
			values[key] = strings.Repeat(key, 1000)
			eu.put(key, values[key])
		}
		eu.seal()
	}
	holds := func(p *peer, want string) {
		t.Helper()
		eventually(t, func() string {
			var tiers []string
			for _, g := range p.segments() {
				tiers = append(tiers, g.Tier)
			}
			files, kept := len(p.segmentFiles()), p.metricOr0("scribe_tier_placement_segments", `state="kept"`)
			if strings.Join(tiers, " ") != want || files != strings.Count(want, "both") || p != eu && int(kept) != files {
				return fmt.Sprintf("node %d has %v in %d files and counts %v as kept, want %s", p.id, tiers, files, kept, want)
			}
			return ""
		})
		p.replay()
		for key, value := range values {
			p.get("/v1/kv/" + key).wantStatus(200).wantBody(value)
		}
	}
	holds(us, "cold both cold")
	holds(ap, "cold cold cold")
	holds(eu, "both both both")
	sent, plain := eu.mustMetric("scribe_transport_sent_bytes_total", `class="entries"`), eu.mustMetric("scribe_transport_link_plain_bytes_total")
	if sent > plain/2 {
		t.Errorf("entries took %v bytes between the regions, of %v before compression", sent, plain)
	}

	us.stop()
	us.start("SCRIBE_REGIONS_PLACEMENT=us=orders/eu/,us=orders/ap/*")
	w.awaitReady(us)
	holds(us, "both cold both")
}
