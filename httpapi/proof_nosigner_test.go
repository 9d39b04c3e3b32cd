package httpapi

import (
	"context"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/sign"
)

// acceptUnsigned is the header with which a model that has no signing key serves proofs.
const acceptUnsigned = "X-Scribe-Signature: optional"

// TestNoSigner checks the responses while no member can sign. A request that needs a signature gets
// 503 no_signer, as does a proof unless its caller accepts an unsigned checkpoint. Writes succeed once.
func TestNoSigner(t *testing.T) {
	const required = "X-Scribe-Signature: required"
	m := newModel()
	m.put("signed", "v")
	m.enableSigning(t)
	m.put("unsigned", "v")
	m.signing.unavailable = true
	api := New(Options{Backend: serving(m)})

	p := doRequest(api, "GET /v1/kv/unsigned?proof=1", "")
	if p.wantProblem(t, 503, string(client.CodeNoSigner)); p.header.Get("Retry-After") == "" {
		t.Errorf("no Retry-After in %v", p.header)
	}
	doRequest(api, "GET /v1/kv/signed?proof=1", "", required).wantStatus(t, 200)
	doRequest(api, "GET /v1/kv/unsigned", "", required).wantStatus(t, 200)
	doRequest(api, "GET /verify/signed", "").wantStatus(t, 200)
	doRequest(api, "GET /verify/unsigned", "").wantProblem(t, 503, codeNoSigner)
	doRequest(api, "GET /verify/unsigned", "", acceptUnsigned).wantStatus(t, 200)
	doRequest(api, "GET /verify/unsigned", "", required).wantProblem(t, 503, codeNoSigner)

	size := m.NextSeq()
	p = doRequest(api, "PUT /v1/kv/new?wait=checkpoint", "v", required)
	if p.status/100 != 2 || m.NextSeq() != size+1 || !strings.Contains(p.body, `"proof_missing_code":"no_signer"`) {
		t.Errorf("%d new entries: %d %s", m.NextSeq()-size, p.status, p.body)
	}
}

// unsignedBackend counts the requests for a signature.
type unsignedBackend struct {
	*model
	requests int
}

func (b *unsignedBackend) Covering(context.Context, uint64) (sign.Signed, error) {
	b.requests++
	return sign.Signed{}, sign.ErrNoSigner
}

// A new ledger is ready shortly before its first signature. A verifying client would reject the
// unsigned checkpoint of a proof from that time as a forgery.
func TestProofOfNewLedgerAwaitsSignature(t *testing.T) {
	for _, route := range []string{"/v1/proof/latest/a", "/v1/proof/range?prefix=a", "/v1/proof/history/a"} {
		b := &unsignedBackend{model: newModel()}
		p := doRequest(New(Options{Backend: serving(b)}), "GET "+route, "")
		if p.wantProblem(t, 503, codeNoSigner); b.requests != 1 {
			t.Errorf("%s waited for %d signatures, want 1", route, b.requests)
		}
	}
}
