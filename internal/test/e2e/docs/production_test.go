package docs

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var python = flag.String("python", "", "a Python with the client, for the customers page's program")
var verdict = flag.String("verdict", "", "the script that opens an evidence page in Chromium")

// The customers page continues the production page, in the same shell.
const (
	productionPage = "docs/getting-started/production.md"
	customersPage  = "docs/getting-started/customers.md"
)

func TestProductionPage(t *testing.T) {
	t.Parallel()
	// Without current=1, the checkpoint can lack the last writes of the page.
	script := `
ledger_size() { admin_get 1 'checkpoint?current=1' | sed -n 2p; }
before=$(ledger_size)
for read in 'get shop/balances/ann' 'history shop/customers/ann' 'range shop/'; do scribe $read --access-key-file shop-access.key --verifier-key ledger.pub; done
echo "the tenant's reads appended $(($(ledger_size) - $before)) entries"
scribe doctor`
	wanted := []string{"reads appended 0 entries", "balance 100", "Eve Park", "Ann Lee", "Nodes that answered: 3 of 3"}
	if *python != "" {
		program := strings.Join(e2e.Commands(t, customersPage, "payment"), "\n")
		script, wanted = script+"\n'"+*python+"' - <<'EOF'\n"+program+"\nEOF", append(wanted, "(30, 70)")
	}
	script, wanted = script+"\n"+strings.Join(e2e.Commands(t, customersPage, "statement"), "\n"), append(wanted, "confirmed by auditor acme")
	if *verdict != "" {
		script, wanted = script+"\nnode '"+*verdict+"' statement.html auditor.pub", append(wanted, "Confirmed by auditor acme")
	}
	out := runProduction(t, s3test.Start(t), script)
	for _, want := range wanted {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}

// TestProductionPageIsShort keeps the protected cluster the easy one.
func TestProductionPageIsShort(t *testing.T) {
	commands := make(map[string]int)
	for _, block := range e2e.ShellBlocks(t)[productionPage] {
		commands[block.Test] += len(block.Lines)
		for _, line := range block.Lines {
			if strings.ContainsAny(line, ";|(") || strings.Contains(line, "&&") {
				t.Errorf("this line is not one plain command: %s", line)
			}
		}
	}

	if len(commands) != 2 || commands["production"] > 8 || commands["production-backup"] > 10 {
		t.Errorf("the page has these commands: %v; want at most 8 for the cluster, and 10 for the backup and its restore", commands)
	}
}

// TestFurtherMember lets a node join the production page's cluster, which its folder alone must allow.
// Without its join key, the node must still restart, pass the check of a reload, and sign.
func TestFurtherMember(t *testing.T) {
	t.Parallel()
	script := strings.Join(e2e.Commands(t, "docs/operations/cluster.md", "further-member"), "\n") + ` > node4.log 2>&1 &
ready ${HOST[4]}
await scribe transfer 4
kill $! && wait $!
rm node4/admin-access.key
scribe-node --config node4/scribe.toml --check-config
scribe-node --config node4/scribe.toml > node4.log 2>&1 &
ready ${HOST[4]}
admin_get 4 health | grep '"has_key":true'
scribe get staff/eve --endpoint https://${HOST[4]}:8001 --verifier-key ledger.pub
await scribe doctor`
	runProduction(t, s3test.Start(t), script, "10.0.0.", "127.0.0.")
}

// productionTools continue the session of the two pages. The rehearsal has the fourth address.
const productionTools = `
HOST=(none 127.0.0.{1..4})
ARCHIVE=s3://scribe/payments/archive BACKUP=s3://scribe/backup
await() { for try in $(seq 240); do "$@" > await.out 2>&1 && return; sleep 0.5; done; cat await.out; return 1; }
ready() { await curl -fsS --cacert ca.pem https://$1:8001/readyz; }
admin_get() { curl -sS --cacert ca.pem -H "Authorization: Bearer $(cat $SCRIBE_KEY_FROM)" "https://${HOST[$1]}:8001/$2"; }
scribe key add backup --role backup --to backup-access.key
`

var initAddresses = regexp.MustCompile(`scribe init (.*--nodes|member|rehearsal) \S+`)

// spellOutPorts gives each scribe init in a script the HTTP port :8001, which the caller can then
// replace, and a Raft port.
func spellOutPorts(script, raftPort string) string {
	return initAddresses.ReplaceAllStringFunc(script, func(command string) string {
		return strings.ReplaceAll(command, ",", ":8001,") + ":8001 --raft-port " + raftPort
	})
}

// runProduction runs both pages' commands and then more in one shell, as a reader does, and returns
// the output. Only the ports differ, and the old and new texts in changes.
func runProduction(t *testing.T, server *s3test.Server, more string, changes ...string) string {
	ports := e2e.FreePorts(t, 2)
	httpPort, raftPort := strings.TrimPrefix(ports[0], "127.0.0.1:"), strings.TrimPrefix(ports[1], "127.0.0.1:")
	commands := slices.Concat(e2e.Commands(t, productionPage, "production"), e2e.Commands(t, productionPage, "production-backup"),
		[]string{"wait $!"}, e2e.Commands(t, customersPage, "production"))
	script := spellOutPorts(strings.Join(commands, "\n")+productionTools+more, raftPort)

	changes = append(changes, "http://127.0.0.1:7070", server.Endpoint, ":8001", ":"+httpPort)
	for i := 0; i < len(changes); i += 2 {
		if !strings.Contains(script, changes[i]) {
			t.Fatalf("the pages lack %q", changes[i])
		}
	}
	changes = append(changes, ":9001", ":"+raftPort)
	return runSession(t, strings.NewReplacer(changes...).Replace(script))
}

// runSession runs a script in a new directory, which is also its home, and returns the output. Every
// command must succeed.
func runSession(t *testing.T, script string) string {
	const stopNodes = "trap 'status=$?; set +e; kill -9 $(jobs -p); wait; ((status)) && tail -n 20 *.log; exit $status' EXIT\n"

	ctx, cancel := context.WithTimeout(t.Context(), 10*e2e.WaitTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", stopNodes+script)
	cmd.Dir = t.TempDir()
	cmd.Env = append(e2e.CleanEnv(), "PATH="+e2e.BinDir()+":"+os.Getenv("PATH"), "HOME="+cmd.Dir, "XDG_CONFIG_HOME="+cmd.Dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}
