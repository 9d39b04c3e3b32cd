//go:build sdk

package sdk

import (
	"net/http"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// sdkWitness checks that a client with a policy accepts only what the ledger's witness has cosigned.
func sdkWitness(t *testing.T) {
	witness, group := e2e.NewCosigner(t), newDriverGroup(t)
	node := e2e.Start(t, e2e.Options{Env: []string{witness.Env}})
	ledger, verify := newLedgerReader(t, client.Options{}, node.URL("")), sdkRequest{"verify": []string{node.VerifierKey()}}
	group.run("cosigned", func(t *testing.T, d *driver) {
		s := newSession(t, d, node, ledger)
		s.open(verify.with("policy", witness.Policy), node.URL(""))
		s.write(s.put("a", "1").with("prove", true))
		s.write(s.put("a", "2"))
		s.check(s.on("get", "a"), s.on("get", "absent"), s.on("history", "a"), s.list("range"), s.list("watch").with("count", 2))
	})
	witness.FailStatus.Store(http.StatusServiceUnavailable)
	node.Put("k", "not cosigned")
	get := keyRequest("get", "k")
	group.run("witness-down", func(_ *testing.T, d *driver) { d.wantError(get, "inconclusive") })
	group.run("no-policy", func(t *testing.T, d *driver) {
		d.open(verify, node.URL(""))
		d.wantRead(ledger.entries(t), get)
	})
}
