//go:build upgrade

package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A payer runs the scribe of one release against a cluster, with the ledger's verifier key.
type payer struct {
	c       *e2e.Cluster
	program string
	dir     string // has the rules, the verifier key and the state files
}

// want runs a command, and checks a part of its output.
func (p payer) want(text, format string, args ...any) {
	p.c.T.Helper()
	var endpoints []string
	for _, node := range p.c.Nodes {
		endpoints = append(endpoints, node.URL(""))
	}

	cmd := exec.Command(p.program, strings.Fields(fmt.Sprintf(format, args...))...)
	cmd.Dir = p.dir
	cmd.Env = append(e2e.CleanEnv(), "XDG_CONFIG_HOME="+p.dir, "SCRIBE_ENDPOINT="+strings.Join(endpoints, ","))
	if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), text) { // A decline fails too.
		p.c.T.Fatalf("%v does not print %q:\n%s", cmd.Args, text, out)
	}
}

// payRound makes each kind of call under an id, or repeats the calls that another payer has made.
func (p payer) payRound(id, applied string) {
	p.c.T.Helper()
	const verified = " --verifier-key ledger.pub"
	p.want(applied+"  ", "pay t/%s/top-up bank/main w/ann 10"+verified, id)
	p.want("declined  ", "pay t/%s/large w/ann w/shop 1000 --min 0"+verified, id)
	p.want(applied+"  ", "holds reserve t/%s/hold w/ann 10 --for 1h --min 0"+verified, id)
	p.want(applied+"  ", "holds capture t/%s/hold w/shop 10"+verified, id)
}

// TestPaymentsThroughAnUpgrade pays in a book of the release in -older, at each step of an upgrade. Both
// releases' clients must find the outcomes of each other's calls. `make upgrade` runs it.
func TestPaymentsThroughAnUpgrade(t *testing.T) {
	c := e2e.NewCluster(t, e2e.ClusterOptions{})
	for _, p := range c.Nodes {
		p.BinDir = *e2e.Older
	}
	c.StartAll()
	c.AwaitReady(c.Nodes...)
	first := c.Nodes[0]
	first.AwaitSigned()

	dir := t.TempDir()
	const rules = `"records":"t/","accounts":[{"prefix":"w/","unit":"EUR","min":0},{"prefix":"bank/","unit":"EUR"}]}`
	for name, text := range map[string]string{
		"ledger.pub": first.CLI(0, "checkpoint", "--verifier-key"), "rules.json": "{" + rules, "converted.json": `{"decided_by":"node",` + rules,
	} {
		testkit.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	older, newer := payer{c, filepath.Join(*e2e.Older, "scribe"), dir}, payer{c, filepath.Join(e2e.BinDir(), "scribe"), dir}
	older.want("set the rules", "accounts set rules.json")

	for _, p := range c.Nodes {
		older.payRound(fmt.Sprint("before-", p.ID), "applied")
		p.Stop()
		p.BinDir = ""
		p.Start()
		c.AwaitReady(c.Nodes...)
	}

	payWithBoth := func(stage string) {
		older.payRound(stage+"-older", "applied")
		newer.payRound(stage+"-older", "applied_before")
		newer.payRound(stage+"-newer", "applied")
		older.payRound(stage+"-newer", "applied_before")
		older.want("all holds", "audit --verifier-key ledger.pub")
	}
	payWithBoth("unconfirmed")
	first.CLI(0, "upgrade", "confirm")
	awaitOutput(first, "nothing to confirm", "upgrade")
	payWithBoth("confirmed")

	newer.want("set the rules", "accounts set converted.json")
	newer.payRound("converted", "applied")
	older.payRound("converted", "applied_before")
	older.want("upgrade your client", "pay t/late bank/main w/ann 10")
	first.CLI(0, "audit", "--verifier-key", filepath.Join(dir, "ledger.pub"))
}
