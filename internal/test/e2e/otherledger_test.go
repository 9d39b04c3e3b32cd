package e2e

import (
	"strings"
	"testing"
)

// TestWipedVoterStopsServing checks that a voter that started an empty ledger while the only other
// member was down stops serving once that member is back.
func TestWipedVoterStopsServing(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: t.TempDir()}
	voter := c.addPeer()
	voter.start()
	learner := c.addJoiner(voter)
	learner.start("SCRIBE_CLUSTER_LEARNER=true")
	c.awaitReady(voter, learner)
	for _, key := range []string{"a", "b", "c"} {
		learner.put(key, "1")
	}
	learner.stop()
	voter.kill()
	voter.wipe()
	voter.start()
	c.awaitReady(voter)
	voter.get("/v1/kv/a").wantStatus(404)

	learner.args = learner.args[:len(learner.args)-2] // with --join, it would refuse to start
	learner.start()
	voter.awaitHealthWith("has stopped serving")
	for _, request := range []string{"GET /v1/kv/a", "GET /v1/kv/a?consistency=stale", "PUT /v1/kv/a", "GET /readyz"} {
		method, route, _ := strings.Cut(request, " ")
		if a, _, err := voter.attempt(plainClient(), waitTimeout, method, route, nil); err != nil {
			t.Error(err)
		} else {
			a.wantStatus(503)
		}
	}
	if out := voter.cli(1, "doctor"); !strings.Contains(out, "another ledger lists") {
		t.Errorf("doctor prints:\n%s", out)
	}
}
