package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestFailbackOfAProtectedLedger uses access keys and TLS on both ports. The lost node bootstrapped
// the ledger alone and has its own cold tier.
func TestFailbackOfAProtectedLedger(t *testing.T) {
	t.Parallel()
	dir := newCA(t)
	in := func(name string) string { return filepath.Join(dir, name) }
	c := newCluster(t, clusterOptions{nodes: 1})
	eu, us := c.nodes[0], c.addPeer()
	for _, p := range c.nodes {
		name := fmt.Sprint("node", p.id)
		issueCert(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id))
		p.ownEnv = memberTLS(dir, name, "require")
		p.args = append(p.args, tlsOptions(dir, name).args...)
	}
	eu.args = append(eu.args, "--region", "eu")
	us.args = append(us.args, "--region", "us", "--join", "https://"+eu.addr)
	at := func(p *peer, key string) []string {
		return []string{"SCRIBE_ENDPOINT=https://" + p.addr, "SCRIBE_CA_FILE=" + in("ca.pem"), "SCRIBE_KEY_FROM=" + in(key)}
	}
	atEU, atUS := at(eu, "alice"), at(us, "alice")
	eu.start()
	us.start("SCRIBE_CLUSTER_LEARNER=true")
	untilOK(t, atUS[:2], "put", "order", "1")
	wantOutput(t, atUS[:2], 0, "key add alice --role admin --to "+in("alice"))
	wantOutput(t, atUS, 0, "key add bob --role writer --to "+in("bob"))
	for _, name := range []string{"dave", "erin"} {
		wantOutput(t, atUS, 0, "key add "+name+" --role admin --to "+in(name))
	}
	us.kill()
	wantOutput(t, at(eu, "bob"), 0, "put order 2")
	wantOutput(t, atEU, 0, "key revoke erin")
	wantOutput(t, atEU, 0, "key revoke bob")
	eu.kill()
	us.start()
	untilOK(t, atUS, "region", "failover", "--yes")
	untilOK(t, atUS, "put", "order", "3")
	wantOutput(t, atUS, 0, "key add carol --role admin --to "+in("carol"))
	wantOutput(t, atUS, 0, "key revoke dave")
	eu.start()
	exportTail := "region tail https://" + eu.addr + " " + in("tail") + " --from-seq 0"
	untilOK(t, atUS, "reconcile")
	for _, revoked := range []string{"dave", "erin"} { // by the survivors, and in the lost region
		wantOutput(t, at(eu, revoked), 1, exportTail, "401")
	}
	us.kill()
	eu.kill()
	eu.start()
	wantOutput(t, atEU, 1, exportTail, "reaches no survivor")
	us.start()
	untilOK(t, atUS, "reconcile")

	asCarol, former := at(us, "carol"), " --former-key-from "+in("alice")
	wantOutput(t, asCarol, 0, "reconcile", `put "2" by bob`)
	wantOutput(t, at(us, "bob"), 1, "region tail https://"+eu.addr+" tail", "401")
	wantOutput(t, asCarol, 0, "reconcile"+former, `put "2" by bob`, `put "3" by alice`, "is NOT in effect here: delete scribe/audit/keys/bob")
	wantOutput(t, atEU, 0, "reconcile --append all --yes", "1 appended", "KEY CHANGES")
	// A file in place of this directory stops the node while it moves its state aside.
	obstacle := filepath.Join(eu.dir, "former")
	if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	first := exec.CommandContext(t.Context(), filepath.Join(binDir(), "scribe"), strings.Fields("region failback --yes"+former)...)
	first.Env = append(cleanEnv(), asCarol...)
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	eu.wait()
	_, _, _ = first.Process.Kill(), first.Wait(), os.Remove(obstacle)
	wantOutput(t, asCarol, 0, "reconcile --from "+eu.dir, "1 reconciled")
	eu.start()
	untilOK(t, at(eu, "carol"), "get", "order")
	wantOutput(t, asCarol, 0, "region failback --yes --timeout 1m"+former, "is done")
	wantOutput(t, asCarol, 0, "reconcile --json", `"principal":"bob"`, `"reconciled":1`)

	us.kill()
	eu.kill()
	eu.start()
	if got := untilOK(t, at(eu, "carol"), "get", "order"); got != "2" {
		t.Errorf("the order is %q", got)
	}
	wantOutput(t, at(eu, "bob"), 0, "put order 4")
}
