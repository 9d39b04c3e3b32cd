//go:build years

package years

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	maxPending = 4  // compactions; this many block all others
	fanIn      = 32 // inputs of one compaction
	inputMiB   = 4
	inputCount = maxPending * fanIn
)

// tightDisks are all smaller than the 176 MiB that a compaction of fanIn inputs needs.
var tightDisks = [3]int{160, 166, 172}

// TestUpgradeClearsStuckCompactions upgrades a cluster in which release 0.6.0 has planned four
// compactions that fit on no disk. It needs no command.
func TestUpgradeClearsStuckCompactions(t *testing.T) {
	if *e2e.Older == "" {
		t.Fatal("set -older to the directory with the binaries of release 0.6.0")
	}
	c := startCluster(t, *e2e.Older, tightDisks, noCompaction)
	shop := openShop(c)
	writeInputs(c, shop)
	c.env = []string{fmt.Sprint("SCRIBE_STORAGE_COMPACT_MAX_BYTES=", (fanIn*inputMiB+1)*mib)}
	c.restart()
	c.awaitMetric(pendingCompactions, maxPending)
	newestInput := c.listSegments(c.members[0])[inputCount-1]
	if newestInput.Tier != "local" {
		t.Fatalf("the release has already uploaded the newest input: %+v", newestInput)
	}

	segmentsBefore := c.sumMetric(segmentCount)

	// That release is below the floor, so all members stop first.
	for _, m := range c.members {
		m.Stop()
	}
	c.binDir = programs()
	c.env = nil
	for _, m := range c.members {
		c.start(m)
	}
	c.awaitReady(c.members...)
	monitor := newMonitor(c)
	shop.startWriting(tightDisks[2])
	monitor.sampleUntil(shop.isIdle)
	c.awaitCompactions()
	monitor.logMembers()
	if abandoned := c.sumMetric(abandonedCompactions); abandoned < maxPending {
		t.Errorf("%v compactions were abandoned, want %d", abandoned, maxPending)
	}
	testkit.Eventually(t, patience, func() string {
		if segments := c.sumMetric(segmentCount); segments >= segmentsBefore {
			return fmt.Sprintf("the members have %v segments, and had %v before the upgrade", segments, segmentsBefore)
		}
		return ""
	})
	c.wantNoRejectedWrite()
	monitor.wantMemoryWithinLimit()
	shop.wantNothingLost(c)
}

// writeInputs seals inputCount segments of equal size. It evicts all but the newest eight, which are
// not uploaded either.
func writeInputs(c *cluster, shop *shop) {
	var admins []*client.Client
	for _, m := range c.members {
		admins = append(admins, c.newClient(m, client.Options{Key: c.adminKey}))
	}
	for sealed := range inputCount {
		if sealed%8 == 0 {
			for _, admin := range admins {
				_, err := admin.Tier(c.t.Context(), true)
				testkit.NoError(c.t, err)
			}
		}
		shop.payments.writeNext()
		for range inputMiB {
			shop.files.writeNext()
		}
		_, err := admins[0].Seal(c.t.Context())
		testkit.NoError(c.t, err)
	}
}

// listSegments returns a member's segments, oldest first.
func (c *cluster) listSegments(m *member) []e2e.Segment {
	c.t.Helper()
	body, err := c.get(m, "/v1/segments")
	testkit.NoError(c.t, err)
	var list struct{ Segments []e2e.Segment }
	testkit.NoError(c.t, json.Unmarshal(body, &list))
	return list.Segments
}
