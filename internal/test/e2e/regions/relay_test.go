package regions

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// writeNoise writes the given amount of incompressible data.
func writeNoise(w *e2e.MultiRegion, bytes int) {
	leader, value := w.Leader(w.Regions["eu"]...), make([]byte, min(bytes/32, 256<<10))
	for range bytes / len(value) {
		rand.Read(value)
		leader.Put(fmt.Sprintf("noise/%x", value[:8]), string(value))
	}
}

// awaitApplied waits until nodes have applied all currently committed entries.
func awaitApplied(w *e2e.MultiRegion, within time.Duration, nodes ...*e2e.Peer) {
	w.T.Helper()
	want := w.Leader(w.Regions["eu"]...).Status().TreeSize
	for _, p := range nodes {
		testkit.Eventually(w.T, within, func() string {
			var st e2e.ClusterStatus
			if err := p.GetJSON("/cluster/status", &st); err != nil || st.TreeSize < want {
				return fmt.Sprintf("node %d has %d of %d entries: %v", p.ID, st.TreeSize, want, err)
			}
			return ""
		})
	}
}

// awaitRelay waits until one of nodes relays the log to all the others, and returns it.
func awaitRelay(w *e2e.MultiRegion, nodes ...*e2e.Peer) (relay *e2e.Peer) {
	w.T.Helper()
	e2e.Eventually(w.T, func() string {
		fed := map[uint64]int{}
		for _, p := range nodes {
			fed[uint64(p.Process.Metric("scribe_node_relay"))]++
		}
		for _, relay = range nodes {
			if fed[0] == 1 && fed[relay.ID] == len(nodes)-1 {
				return ""
			}
		}
		return fmt.Sprintf("nodes per relay: %v", fed)
	})
	return relay
}

func TestOneCopyCrossesToARegion(t *testing.T) {
	t.Parallel()
	const bytes = 3 << 20
	// Long timeouts keep a busy machine from looking like a failed relay.
	env := append(e2e.NoCompaction(), "SCRIBE_STORAGE_KEEP_LOG_BYTES=0", "SCRIBE_RAFT_ELECTION_MIN=2s", "SCRIBE_RAFT_ELECTION_MAX=3s")
	w := e2e.FormMultiRegion(t, env, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 2})
	awaitRelay(w, w.Regions["us"]...)
	writeNoise(w, bytes)
	awaitApplied(w, e2e.WaitTimeout, w.Regions["us"]...)
	late := w.AddReplica("us")
	late.Start()
	awaitApplied(w, e2e.WaitTimeout, late)
	if got := w.BytesSent("eu", "us"); got < bytes || got > bytes*7/4 {
		t.Errorf("%d bytes crossed for %d, to two replicas and one that joined later", got, bytes)
	}

	awaitRelay(w, w.Regions["us"]...).Kill()
	w.Nodes[0].Put("after", "the relay's death")
	w.AwaitAgreement(w.RunningNodes()...)
}
