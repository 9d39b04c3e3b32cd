package docs

import (
	"context"
	"flag"
	"os"
	"os/exec"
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
ledger_size() { curl -fsS --cacert certs/ca.pem -H "Authorization: Bearer $(cat admin-access.key)" "https://${HOST[1]}:8001/checkpoint?current=1" | sed -n 2p; }
before=$(ledger_size)
for read in 'get shop/balances/ann' 'history shop/customers/ann' 'range shop/'; do scribe $read --access-key-file shop-access.key --verifier-key ledger.pub; done
echo "the tenant's reads appended $(($(ledger_size) - $before)) entries"`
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

// runProduction runs both pages' commands and then more in one shell, as a reader does, and returns
// the output. Only the ports differ, and the old and new texts in changes.
func runProduction(t *testing.T, server *s3test.Server, more string, changes ...string) string {
	ports := e2e.FreePorts(t, 2)
	commands := slices.Concat(e2e.Commands(t, productionPage, "production"), e2e.Commands(t, customersPage, "production"))
	script := strings.Join(commands, "\n") + more
	changes = append(changes, "http://127.0.0.1:7070", server.Endpoint,
		":8001", strings.TrimPrefix(ports[0], "127.0.0.1"), ":9001", strings.TrimPrefix(ports[1], "127.0.0.1"))
	for i := 0; i < len(changes); i += 2 {
		if !strings.Contains(script, changes[i]) {
			t.Fatalf("the pages lack %q", changes[i])
		}
	}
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
