package e2e

import (
	"testing"
	"time"
)

// TestLargeValuesOverSlowLinks writes a 32 MiB value, through the leader and through a follower,
// over links on which it takes longer than any election timeout. No election may occur. Other
// writes proceed concurrently while a majority has fast links, and otherwise queue behind the
// value.
func TestLargeValuesOverSlowLinks(t *testing.T) {
	const rate, large = 6 << 20, 32 << 20
	c := formCluster(t, clusterOptions{linked: true,
		// avoids elections on a busy machine
		env: []string{"SCRIBE_RAFT_ELECTION_MIN=2s", "SCRIBE_RAFT_ELECTION_MAX=3s"}})
	lead := c.leader()
	others := c.except(lead)
	before := lead.status()
	f := c.startTraffic("small", 3, 500, c.nodes...)
	f.awaitAck(time.Now())

	write := func(at *peer, key string) {
		t.Helper()
		began := time.Now()
		a, _, err := at.attempt(newHTTPClient(t), waitTimeout, "PUT", "/v1/kv/"+key, noise(large, key), "Idempotency-Key", key)
		if err != nil || a.status != 201 {
			t.Fatalf("%d MiB at node %d: %+v, %v", large>>20, at.id, a, err)
		}
		took := time.Since(began)
		f.awaitAck(time.Now())
		gap, _ := f.longestGap(began, time.Now())
		t.Logf("%s: written in %v; longest stall of other writes %v", key, took, gap)
		for _, p := range c.nodes {
			if st := p.status(); st.Term != before.Term || st.Leader != before.Leader {
				t.Errorf("node %d after %s: term %d, leader %d; it was %d, %d", p.id, key, st.Term, st.Leader,
					before.Term, before.Leader)
			}
		}
	}
	c.links.setBetween([]*peer{lead}, others[:1], condition{rate: rate})
	write(lead, "one-narrow-link")
	c.links.setBetween([]*peer{lead}, others, condition{rate: rate})
	write(others[1], "only-narrow-links")
	c.links.heal()
	f.end()
	c.awaitAgreement(c.nodes...)
	f.verify(t, c.replayAll(c.nodes...))
}
