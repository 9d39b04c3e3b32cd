package regions

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestFailbackOfAProtectedLedger uses access keys and TLS on both ports. The lost node bootstrapped
// the ledger alone and has its own cold tier.
func TestFailbackOfAProtectedLedger(t *testing.T) {
	t.Parallel()
	dir := e2e.NewCA(t)
	in := func(name string) string { return filepath.Join(dir, name) }
	c := e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 1})
	eu, us := c.Nodes[0], c.AddPeer()
	for _, p := range c.Nodes {
		name := fmt.Sprint("node", p.ID)
		e2e.IssueCert(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.ID))
		p.OwnEnv = e2e.MemberTLS(dir, name, "require")
		p.Args = append(p.Args, e2e.TLSOptions(dir, name).Args...)
	}
	eu.Args = append(eu.Args, "--region", "eu")
	us.Args = append(us.Args, "--region", "us", "--join", "https://"+eu.Addr)
	at := func(p *e2e.Peer, key string) []string {
		return []string{"SCRIBE_ENDPOINT=https://" + p.Addr, "SCRIBE_CA_FILE=" + in("ca.pem"), "SCRIBE_KEY_FROM=" + in(key)}
	}
	atEU, atUS := at(eu, "alice"), at(us, "alice")
	eu.Start()
	us.Start("SCRIBE_CLUSTER_LEARNER=true")
	untilOK(t, atUS[:2], "put", "order", "1")
	e2e.WantOutput(t, atUS[:2], 0, "key add alice --role admin --to "+in("alice"))
	e2e.WantOutput(t, atUS, 0, "key add bob --role writer --to "+in("bob"))
	for _, name := range []string{"dave", "erin"} {
		e2e.WantOutput(t, atUS, 0, "key add "+name+" --role admin --to "+in(name))
	}
	us.Kill()
	e2e.WantOutput(t, at(eu, "bob"), 0, "put order 2")
	e2e.WantOutput(t, atEU, 0, "key revoke erin")
	e2e.WantOutput(t, atEU, 0, "key revoke bob")
	eu.Kill()
	us.Start()
	untilOK(t, atUS, "region", "failover", "--yes")
	untilOK(t, atUS, "put", "order", "3")
	e2e.WantOutput(t, atUS, 0, "key add carol --role admin --to "+in("carol"))
	e2e.WantOutput(t, atUS, 0, "key revoke dave")
	eu.Start()
	exportTail := "region tail https://" + eu.Addr + " " + in("tail") + " --from-seq 0"
	untilOK(t, atUS, "reconcile")
	for _, revoked := range []string{"dave", "erin"} { // by the survivors, and in the lost region
		e2e.WantOutput(t, at(eu, revoked), 1, exportTail, "401")
	}
	us.Kill()
	eu.Kill()
	eu.Start()
	e2e.WantOutput(t, atEU, 1, exportTail, "reaches no survivor")
	us.Start()
	untilOK(t, atUS, "reconcile")

	asCarol, former := at(us, "carol"), " --former-access-key-file "+in("alice")
	e2e.WantOutput(t, asCarol, 0, "reconcile", `put "2" by bob`)
	e2e.WantOutput(t, at(us, "bob"), 1, "region tail https://"+eu.Addr+" tail", "401")
	e2e.WantOutput(t, asCarol, 0, "reconcile"+former, `put "2" by bob`, `put "3" by alice`, "is NOT in effect here: delete scribe/audit/keys/bob")
	e2e.WantOutput(t, atEU, 1, "reconcile --append all --yes", "1 appended", "KEY CHANGES", "--accept-skipped")
	e2e.WantOutput(t, atEU, 1, "reconcile --append all --yes", "1 reconciled", "--accept-skipped")
	e2e.WantOutput(t, atEU, 0, "reconcile --append all --yes --accept-skipped", "1 reconciled", "KEY CHANGES")
	// A file in place of this directory stops the node while it moves its state aside.
	obstacle := filepath.Join(eu.Dir, "former")
	if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	first := exec.CommandContext(t.Context(), filepath.Join(e2e.BinDir(), "scribe"), strings.Fields("region failback --yes"+former)...)
	first.Env = append(e2e.CleanEnv(), asCarol...)
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	eu.Wait()
	_, _, _ = first.Process.Kill(), first.Wait(), os.Remove(obstacle)
	e2e.WantOutput(t, asCarol, 0, "reconcile --from "+eu.Dir, "1 reconciled")
	eu.Start()
	untilOK(t, at(eu, "carol"), "get", "order")
	e2e.WantOutput(t, asCarol, 0, "region failback --yes --timeout 1m"+former, "is done")
	e2e.WantOutput(t, asCarol, 0, "reconcile --json", `"principal":"bob"`, `"reconciled":1`)

	us.Kill()
	eu.Kill()
	eu.Start()
	if got := untilOK(t, at(eu, "carol"), "get", "order"); got != "2" {
		t.Errorf("the order is %q", got)
	}
	e2e.WantOutput(t, at(eu, "bob"), 0, "put order 4")
}
