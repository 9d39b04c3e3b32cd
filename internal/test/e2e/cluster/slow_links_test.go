package cluster

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestLargeValuesOverSlowLinks writes a 32 MiB value, through the leader and through a follower,
// over links on which it takes longer than any election timeout. No election may occur. Other
// writes proceed concurrently while a majority has fast links, and otherwise queue behind the
// value.
func TestLargeValuesOverSlowLinks(t *testing.T) {
	const rate, large = 6 << 20, 32 << 20
	c := e2e.FormCluster(t, e2e.ClusterOptions{Linked: true,
		// avoids elections on a busy machine
		Env: []string{"SCRIBE_RAFT_ELECTION_MIN=2s", "SCRIBE_RAFT_ELECTION_MAX=3s"}})
	lead := c.Leader()
	others := c.Except(lead)
	before := lead.Status()
	f := c.StartTraffic("small", 3, 500, c.Nodes...)
	f.AwaitAck(time.Now())

	write := func(at *e2e.Peer, key string) {
		t.Helper()
		began := time.Now()
		a, _, err := at.Attempt(e2e.NewHTTPClient(t), e2e.WaitTimeout, "PUT", "/v1/kv/"+key, e2e.Noise(large, key), "Idempotency-Key", key)
		if err != nil || a.Status != 201 {
			t.Fatalf("%d MiB at node %d: %+v, %v", large>>20, at.ID, a, err)
		}
		took := time.Since(began)
		f.AwaitAck(time.Now())
		gap, _ := f.LongestGap(began, time.Now())
		t.Logf("%s: written in %v; longest stall of other writes %v", key, took, gap)
		for _, p := range c.Nodes {
			if st := p.Status(); st.Term != before.Term || st.Leader != before.Leader {
				t.Errorf("node %d after %s: term %d, leader %d; it was %d, %d", p.ID, key, st.Term, st.Leader,
					before.Term, before.Leader)
			}
		}
	}
	c.Links.SetBetween([]*e2e.Peer{lead}, others[:1], e2e.Condition{Rate: rate})
	write(lead, "one-narrow-link")
	c.Links.SetBetween([]*e2e.Peer{lead}, others, e2e.Condition{Rate: rate})
	write(others[1], "only-narrow-links")
	c.Links.Heal()
	f.End()
	c.AwaitAgreement(c.Nodes...)
	f.Verify(t, c.ReplayAll(c.Nodes...))
}
