package httpapi

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

// TestNoSigner checks the responses while no member can sign. A request that needs a signature gets
// 503 no_signer, the proof routes otherwise send an unsigned checkpoint, and writes succeed once.
func TestNoSigner(t *testing.T) {
	const required = "X-Scribe-Signature: required"
	m := newModel()
	m.put("signed", "v")
	m.enableSigning(t)
	m.put("unsigned", "v")
	m.signing.unavailable = true
	api := New(Options{Backend: Always(m)})

	p := doRequest(api, "GET /v1/kv/unsigned?proof=1", "")
	if p.wantProblem(t, 503, string(client.CodeNoSigner)); p.header.Get("Retry-After") == "" {
		t.Errorf("no Retry-After in %v", p.header)
	}
	doRequest(api, "GET /v1/kv/signed?proof=1", "", required).wantStatus(t, 200)
	doRequest(api, "GET /v1/kv/unsigned", "", required).wantStatus(t, 200)
	doRequest(api, "GET /verify/unsigned", "").wantStatus(t, 200)
	doRequest(api, "GET /verify/unsigned", "", required).wantProblem(t, 503, codeNoSigner)

	size := m.NextSeq()
	p = doRequest(api, "PUT /v1/kv/new?wait=checkpoint", "v", required)
	if p.status/100 != 2 || m.NextSeq() != size+1 || !strings.Contains(p.body, `"proof_missing_code":"no_signer"`) {
		t.Errorf("%d new entries: %d %s", m.NextSeq()-size, p.status, p.body)
	}
}
