package httpapi

import (
	"context"
	"strings"
	"testing"
)

type countingKeyService struct{ probes int }

func (s *countingKeyService) CanProbe() bool { return true }

func (s *countingKeyService) Probe(context.Context) bool {
	s.probes++
	return true
}

func TestOnlyOperatorsProbeKeys(t *testing.T) {
	m, service := newModel(), new(countingKeyService)
	keys := protectModel(t, m)
	api := New(Options{Backend: serving(m), KeyService: service})
	maintainer := bearer(keys["maintainer"])
	probing := []string{"GET /health?probe_keys=1", "GET /cluster/relay/1/health?probe_keys=1"}
	for _, request := range probing {
		doRequest(api, request, "")
		doRequest(api, request, "", bearer(keys["writer"]))
		doRequest(api, request, "", bearer(keys["monitor"]))
	}
	for _, path := range []string{"/health", "/health?probe_keys=0", "/readyz?probe_keys=1", "/cluster/relay/1/health"} {
		doRequest(api, "GET "+path, "", maintainer).wantStatus(t, 200)
	}
	if service.probes != 0 {
		t.Fatalf("%d probes without an operator's request", service.probes)
	}
	m.status.Ready = false
	for i, request := range probing {
		p := doRequest(api, request, "", maintainer).wantStatus(t, 503)
		if service.probes != i+1 || !strings.Contains(p.body, `"key_probe":"finished"`) {
			t.Errorf("%s: %d probes, %s", request, service.probes, p.body)
		}
	}
}
