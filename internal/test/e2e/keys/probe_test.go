package keys

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

const (
	probeOften  = "SCRIBE_ERASURE_MASTER_KEY_PROBE=1s"
	failedProbe = "has failed a probe"
)

// TestDoctorFindsLostAccess gives doctor one endpoint and an access key, so that it reaches the other
// members through the relay.
func TestDoctorFindsLostAccess(t *testing.T) {
	t.Parallel()
	service := newScriptService(t, newMasterKey())
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: service.env()})
	for _, p := range c.Nodes {
		p.AwaitLine("loaded the master keys")
	}
	keys := e2e.Protect(t, e2e.ProcessesOf(c.Nodes)...)
	writer, first := keys.Add("app", "--role", "writer"), c.Nodes[0].Process
	service.stop()
	for _, key := range []string{"", writer} {
		e2e.StatusWithKey(first, key, "GET", "/health?probe_keys=1", "")
		e2e.StatusWithKey(first, key, "GET", "/cluster/relay/2/health?probe_keys=1", "")
	}
	first.Get("/cluster/diagnosis").WantStatus(200)
	if runs := service.countRuns(); runs != len(c.Nodes) {
		t.Errorf("the command has run %d times before doctor", runs)
	}

	out, err := keys.Scribe("doctor", "--json", "--timeout", "30s")
	if err == nil || strings.Count(out, failedProbe) != len(c.Nodes) {
		t.Errorf("doctor: %v\n%s", err, out)
	}
	c.AwaitReady(c.Nodes...)
	putWithSubject(first, "ann", "Ann").WantStatus(201)
}

func TestPeriodicProbe(t *testing.T) {
	t.Parallel()
	master := newMasterKey()
	service := newScriptService(t, master)
	s := e2e.Start(t, e2e.Options{Env: append(service.env(), probeOften)})
	s.AwaitLine("loaded the master keys")
	s.AwaitSigned()
	putWithSubject(s, "ann", "Ann").WantStatus(201)

	service.setKeys(newMasterKey())
	awaitHealth(s, failedProbe, "no longer returns a master key")
	if !strings.Contains(string(s.Get("/metrics/prometheus").Body), `scribe_health_condition{code="master_key_unavailable"} 1`) {
		t.Error("the alert's metric is not set")
	}
	s.Get("/readyz").WantStatus(200)
	s.Get("/v1/kv/ann").WantBody("Ann")
	s.Do("POST", "/v1/admin/keystore/rotate", nil).WantProblem(503, "key_store_unavailable")
	awaitWrapped(s, master, 1)

	service.setKeys(master)
	awaitHealth(s, healthy)
}

func TestProbeIsOff(t *testing.T) {
	t.Parallel()
	service := newScriptService(t, newMasterKey())
	s := e2e.Start(t, e2e.Options{Env: append(service.env(), "SCRIBE_ERASURE_MASTER_KEY_PROBE=off")})
	s.AwaitLine("loaded the master keys")
	s.Get("/health?probe_keys=1").WantStatus(200)
	e2e.AwaitDiagnosis(t, "", "--endpoint", s.URL(""))
	if runs := service.countRuns(); runs != 1 {
		t.Errorf("the command has run %d times", runs)
	}
}
