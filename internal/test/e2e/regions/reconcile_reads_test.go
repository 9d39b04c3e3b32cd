package regions

import (
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestReconcileChecksWhatTransactionsRead(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, []string{"SCRIBE_TIER_DIR=" + t.TempDir()}, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 2})
	eu, us := w.Regions["eu"][0], w.Regions["us"][0]
	env := []string{"SCRIBE_ENDPOINT=" + us.URL("")}
	book := func(p *e2e.Peer, seat, name string) {
		c, err := client.New([]string{p.URL("")}, client.Options{})
		testkit.NoError(t, err)
		defer c.CloseIdleConnections()
		mark, err := c.Put(t.Context(), "visits/"+name, nil, client.PutOptions{})
		testkit.NoError(t, err)
		_, err = c.Batch(t.Context(), []client.BatchOp{client.CheckPrefix(seat, mark.Seq), {Op: client.OpPut, Key: seat + name}}, "")
		testkit.NoError(t, err)
	}
	w.SetLinksOf("us", e2e.Condition{Cut: true})
	book(eu, "12/", "ann")
	book(eu, "13/", "cy")
	eu.Kill()
	untilOK(t, env, "region", "failover", "--yes")
	book(us, "12/", "bo")
	e2e.WantOutput(t, env, 0, "reconcile --append unchanged --yes --from "+eu.Dir, "3 appended", "1 conflict")
	e2e.WantOutput(t, env, 0, "get 13/cy")
}
