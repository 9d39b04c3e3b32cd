package e2e

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"
)

// writeNoise writes the given amount of incompressible data.
func (w *multiRegion) writeNoise(bytes int) {
	leader, value := w.leader(w.regions["eu"]...), make([]byte, min(bytes/32, 256<<10))
	for range bytes / len(value) {
		rand.Read(value)
		leader.put(fmt.Sprintf("noise/%x", value[:8]), string(value))
	}
}

// awaitApplied waits until nodes have applied all currently committed entries.
func (w *multiRegion) awaitApplied(within time.Duration, nodes ...*peer) {
	w.t.Helper()
	want := w.leader(w.regions["eu"]...).status().TreeSize
	for _, p := range nodes {
		eventuallyIn(w.t, within, func() string {
			var st clusterStatus
			if err := p.getJSON("/cluster/status", &st); err != nil || st.TreeSize < want {
				return fmt.Sprintf("node %d has %d of %d entries: %v", p.id, st.TreeSize, want, err)
			}
			return ""
		})
	}
}

// awaitRelay waits until one of nodes relays the log to all the others, and returns it.
func (w *multiRegion) awaitRelay(nodes ...*peer) (relay *peer) {
	w.t.Helper()
	eventually(w.t, func() string {
		fed := map[uint64]int{}
		for _, p := range nodes {
			fed[uint64(p.process.metric("scribe_node_relay"))]++
		}
		for _, relay = range nodes {
			if fed[0] == 1 && fed[relay.id] == len(nodes)-1 {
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
	env := append(noCompaction(), "SCRIBE_STORAGE_KEEP_LOG_BYTES=0", "SCRIBE_RAFT_ELECTION_MIN=2s", "SCRIBE_RAFT_ELECTION_MAX=3s")
	w := formMultiRegion(t, env, site{"eu", 1}, site{"us", 2})
	w.awaitRelay(w.regions["us"]...)
	w.writeNoise(bytes)
	w.awaitApplied(waitTimeout, w.regions["us"]...)
	late := w.addReplica("us")
	late.start()
	w.awaitApplied(waitTimeout, late)
	if got := w.bytesSent("eu", "us"); got < bytes || got > bytes*7/4 {
		t.Errorf("%d bytes crossed for %d, to two replicas and one that joined later", got, bytes)
	}

	w.awaitRelay(w.regions["us"]...).kill()
	w.nodes[0].put("after", "the relay's death")
	w.awaitAgreement(w.runningNodes()...)
}
