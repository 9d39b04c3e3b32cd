package httpapi

import (
	"net/http/httptest"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
)

func TestDisabledReadLogAllocatesNothing(t *testing.T) {
	api := benchAPI(1)
	c := api.newCall(api.keyRoutes["GET"], "k", httptest.NewRecorder(), httptest.NewRequest("GET", "/k", nil))
	proof := &prove.StateProof{Puts: make([]ledger.Entry, 1)}
	proof.Values = make([]stateproof.Value, 1)
	allocations := testing.AllocsPerRun(100, func() {
		c.noteProofSent(proof)
		c.noteSent(&proof.Puts[0])
		c.noteAllSent()
		if c.admitRead() != nil || c.recordSent() != nil {
			t.Error("a read is rejected")
		}
	})
	if allocations != 0 || c.sent.seqs != nil {
		t.Errorf("%v allocations, and the seqs %v", allocations, c.sent.seqs)
	}
}
