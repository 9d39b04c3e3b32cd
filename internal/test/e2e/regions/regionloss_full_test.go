//go:build regions

package regions

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var failovers = flag.Int("failovers", 20, "runs of TestRegionsFailover for each fault")

// TestRegionsFailover loses one of three regions to each kind of fault. Every second run sets
// regions.fence_after, which leaves no window for lost writes.
func TestRegionsFailover(t *testing.T) {
	for _, fault := range []string{"cut off", "slow", "flapping", "killed"} {
		var took, windows []time.Duration
		t.Run(fault, func(t *testing.T) {
			results := make(chan [2]time.Duration, *failovers)
			t.Cleanup(func() {
				close(results)
				for r := range results {
					took, windows = append(took, r[0]), append(windows, r[1])
				}
			})
			for i := range *failovers {
				t.Run(fmt.Sprint(i), func(t *testing.T) {
					t.Parallel()
					served, window := loseRegion(t, fault, i%2 == 1, e2e.Site{Name: "eu", Nodes: 3}, e2e.Site{Name: "us", Nodes: 2}, e2e.Site{Name: "ap", Nodes: 2})
					if results <- [2]time.Duration{served, window}; served > 10*time.Second {
						t.Errorf("the first write came %v after the command", served)
					}
				})
			}
		})
		if slices.Sort(took); len(took) > 0 {
			t.Logf("%s, %d runs: first write %v after the command (median), %v at most; the lost side "+
				"acknowledged writes for at most %v after the link recovered", fault, len(took), e2e.Quantile(took, 0.5), slices.Max(took), slices.Max(windows))
		}
	}
}
