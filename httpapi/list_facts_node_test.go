package httpapi_test

import (
	"net/url"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestRangeProofNamesTheLedgersEnd covers the route that a client uses if it gets no state proof.
// Without the end, a cursor is anchored at its first result, and can outlive the loss of its state.
func TestRangeProofNamesTheLedgersEnd(t *testing.T) {
	s := nodetest.Start(t, nodetest.ServerOptions{})
	_, err := s.Client.Put(t.Context(), "a/1", []byte("listed"), client.PutOptions{})
	testkit.NoError(t, err)
	last, err := s.Client.Put(t.Context(), "b/1", []byte("later"), client.PutOptions{})
	testkit.NoError(t, err)

	response, err := s.Transport.RoundTrip(nodetest.NewServerRequest(t, s.URL, "", "GET /v1/proof/range?prefix=a/"))
	testkit.NoError(t, err)
	defer response.Body.Close()
	facts, err := url.ParseQuery(response.Header.Get("X-Scribe-List"))
	testkit.NoError(t, err)
	if end, ok := position.Parse(facts.Get("end")); !ok || end.Size <= last.Seq {
		t.Errorf("%s with the facts %v, want an end after seq %d", response.Status, facts, last.Seq)
	}
}
