package e2e

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"
)

// writeNoise writes so many bytes that no compression makes fewer.
func (w *world) writeNoise(bytes int) {
	leader, value := w.leader(w.regions["eu"]...), make([]byte, min(bytes/32, 256<<10))
	for range bytes / len(value) {
		rand.Read(value)
		leader.put(fmt.Sprintf("noise/%x", value[:8]), string(value))
	}
}

// awaitApplied waits until some nodes have applied all that is committed now.
func (w *world) awaitApplied(within time.Duration, nodes ...*peer) {
	w.t.Helper()
	want := w.leader(w.regions["eu"]...).status().TreeSize
	for _, p := range nodes {
		eventuallyIn(w.t, within, func() string {
			var st clusterStatus
			if err := p.ask("/cluster/status", &st); err != nil || st.TreeSize < want {
				return fmt.Sprintf("node %d has %d of %d entries: %v", p.id, st.TreeSize, want, err)
			}
			return ""
		})
	}
}

// relayOf waits until all of some nodes but one are fed by that one.
func (w *world) relayOf(nodes ...*peer) (relay *peer) {
	w.t.Helper()
	eventually(w.t, func() string {
		fed := map[uint64]int{}
		for _, p := range nodes {
			fed[uint64(p.scribe.metric("scribe_node_relay"))]++
		}
		for _, relay = range nodes {
			if fed[0] == 1 && fed[relay.id] == len(nodes)-1 {
				return ""
			}
		}
		return fmt.Sprintf("nodes fed, by relay: %v", fed)
	})
	return relay
}

func TestOneCopyCrossesToARegion(t *testing.T) {
	t.Parallel()
	const bytes = 3 << 20
	// Long timeouts keep a busy machine from looking like a relay that fails.
	env := append(unmerged(), "SCRIBE_STORAGE_KEEP_LOG_BYTES=0", "SCRIBE_RAFT_ELECTION_MIN=2s", "SCRIBE_RAFT_ELECTION_MAX=3s")
	w := formWorld(t, env, site{"eu", 1}, site{"us", 2})
	w.relayOf(w.regions["us"]...)
	w.writeNoise(bytes)
	w.awaitApplied(patience, w.regions["us"]...)
	late := w.replica("us")
	late.start()
	w.awaitApplied(patience, late)
	if got := w.carried("eu", "us"); got < bytes || got > bytes*7/4 {
		t.Errorf("%d bytes crossed for %d, to two replicas and one that joined later", got, bytes)
	}

	w.relayOf(w.regions["us"]...).kill()
	w.nodes[0].put("after", "the relay's death")
	w.awaitAgreement(w.up()...)
}
