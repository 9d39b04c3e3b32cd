package cluster

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestWipedVoterStopsServing checks that a voter that started an empty ledger while the only other
// member was down stops serving once that member is back.
func TestWipedVoterStopsServing(t *testing.T) {
	t.Parallel()
	c := &e2e.Cluster{T: t, Dir: t.TempDir()}
	voter := c.AddPeer()
	voter.Start()
	learner := c.AddJoiner(voter)
	learner.Start("SCRIBE_CLUSTER_LEARNER=true")
	c.AwaitReady(voter, learner)
	for _, key := range []string{"a", "b", "c"} {
		learner.Put(key, "1")
	}
	learner.Stop()
	voter.Kill()
	voter.Wipe()
	voter.Start()
	c.AwaitReady(voter)
	voter.Get("/v1/kv/a").WantStatus(404)

	learner.Args = learner.Args[:len(learner.Args)-2] // with --join, it would refuse to start
	learner.Start()
	voter.AwaitHealthWith("has stopped serving")
	for _, request := range []string{"GET /v1/kv/a", "GET /v1/kv/a?consistency=stale", "PUT /v1/kv/a", "GET /readyz"} {
		method, route, _ := strings.Cut(request, " ")
		if a, _, err := voter.Attempt(e2e.PlainClient(), e2e.WaitTimeout, method, route, nil); err != nil {
			t.Error(err)
		} else {
			a.WantStatus(503)
		}
	}
	if out := voter.CLI(1, "doctor"); !strings.Contains(out, "another ledger lists") {
		t.Errorf("doctor prints:\n%s", out)
	}
}
