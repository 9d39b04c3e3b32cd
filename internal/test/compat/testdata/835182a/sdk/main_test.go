//go:build sdk

// This file replaces main_test.go in the release's scenario suite, and uses its helpers.
// clients.sh copies it there, and provides the binaries.

package sdk

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) {
	e2e.UseBinaries(filepath.Dir(os.Getenv("TEST_SCRIBE_NODE")))
	m.Run()
	for _, l := range languages {
		for len(l.idle) > 0 {
			(<-l.idle).stop()
		}
	}
}

// TestCompat runs the scenarios of this release's new proofs: state proofs, extracts and adds.
func TestCompat(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir()) // hides the developer's login and known ledgers
	t.Run("tenant", testTenant)
	t.Run("access", sdkAccess)
	t.Run("add", sdkAdd)
	t.Run("evidence", sdkEvidence)
}

// testTenant makes a tenant's verified calls on the frozen routes, which current clients do not use.
func testTenant(t *testing.T) {
	node := e2e.Start(t, e2e.Options{})
	verifier, keys := node.VerifierKey(), e2e.Protect(t, node)
	secret := keys.Add("tenant", "--tenant", "own")
	keys.MustRun("index", "add", "by-n", "--field", "n:number")
	var filler []client.BatchOp // makes an extract too large to stay in memory
	for i := range 100 {
		filler = append(filler, client.BatchOp{Op: client.OpPut, Key: fmt.Sprint("own/filler/", i)})
	}
	if _, err := e2e.VerifyingClient(t, node.URL(""), verifier, client.Options{Key: secret}).Batch(t.Context(), filler, ""); err != nil {
		t.Fatal(err)
	}
	drivers := newDriverGroup(t)
	for i, stage := range []string{"memtable", "sealed", "restarted"} {
		for _, key := range []string{"own/doc/k", "other/k", "own/doc/" + stage} {
			node.Put(key, `{"n":1}`)
		}
		switch stage {
		case "sealed":
			node.Seal()
		case "restarted":
			node.Stop()
			node = e2e.Start(t, e2e.Options{Dir: node.Dir})
			keys.Nodes[0] = node
			keys.Use(keys.Secret("alice"))
		}
		past := node.Put("own/doc/gone", "v").Seq
		node.Del("own/doc/gone")
		entries := newLedgerReader(t, client.Options{Key: keys.Secret("alice")}, node.URL("")).entries(t)
		pastTime := e2e.VersionsWhere(entries, func(e *client.Entry) bool { return e.Seq == past })[0].Time
		drivers.run(stage, func(t *testing.T, d *driver) {
			d.open(sdkRequest{"verify": []string{verifier}, "access_key": secret}, node.URL(""))
			gone, all := keyRequest("get", "own/doc/gone"), prefixRequest("range", "own/doc/").with("page_size", 2)
			d.wantRead(entries, keyRequest("get", "own/doc/k"), gone, all, keyRequest("history", "own/doc/k"),
				prefixRequest("entries", "own/doc/"), prefixRequest("watch", "own/doc/").with("count", 4*(i+1)),
				gone.with("as_of", past), all.with("as_of_time", pastTime))
			add := keyRequest("add", "own/sum/"+d.name).with("amount", "1").with("prove", true)
			if got := d.write(add).Balances; len(got) != 1 || got[0] != fmt.Sprint(i+1) {
				t.Errorf("%v: got %q, want %d", add, got, i+1)
			}
		})

		// The drivers have no queries.
		results, tenant := 0, e2e.VerifyingClient(t, node.URL(""), verifier, client.Options{Key: secret})
		for e, err := range tenant.Query(t.Context(), "by-n", client.QueryOptions{Eq: []string{"1"}, PageSize: 2}) {
			if results++; err != nil || e.Proven.Guarantee != client.Current {
				t.Fatalf("%s: the query returned %+v, %v", stage, e, err)
			}
		}
		if results != i+2 {
			t.Errorf("%s: the query has %d results, want %d", stage, results, i+2)
		}
		if node.Metric("scribe_http_frozen_requests_total") == 0 { // the released node lacks the metric
			t.Errorf("%s: no client used a frozen route", stage)
		}
	}
	keys.MustRun("audit", "--key", verifier)
}
