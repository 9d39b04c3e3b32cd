package docs

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestProtectPage follows docs/operations/security.md to set up a protected ledger with one node
// and with three. The documented addresses are mapped to loopback.
func TestProtectPage(t *testing.T) {
	const page = "docs/operations/security.md"
	for _, nodes := range []int{1, 3} {
		_, http, _ := net.SplitHostPort(e2e.FreePorts(t, 1)[0])
		_, raft, _ := net.SplitHostPort(e2e.FreePorts(t, 1)[0])
		here := strings.NewReplacer("10.0.0.", "127.0.77.", ":8001", ":"+http, ":9001", ":"+raft)
		work := t.TempDir()
		shell := func(lines ...string) string {
			t.Helper()
			script := "set -e\ncurl() { command curl --silent --show-error --fail-with-body \"$@\"; }\n" + here.Replace(strings.Join(lines, "\n"))
			cmd := exec.Command("bash", "-c", script)
			cmd.Dir = work
			cmd.Env = append(e2e.CleanEnv(), "PATH="+e2e.BinDir()+":"+os.Getenv("PATH"), "HOME="+work, "XDG_CONFIG_HOME="+work)
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s\n%s", err, script, out)
			}
			return string(out)
		}
		lines := e2e.Commands(t, page, map[int]string{1: "protect-one", 3: "protect-three"}[nodes])
		if len(lines) != 5 || !strings.HasPrefix(lines[3], "scribe-node ") {
			t.Fatalf("from open to protected takes %d commands: %q", len(lines), lines)
		}
		shell(lines[:3]...)
		var running []*e2e.Process
		for n := 1; n <= nodes; n++ {
			args := strings.Fields(here.Replace(strings.ReplaceAll(lines[3], "$n", fmt.Sprint(n))))[1:]
			o := e2e.Options{Cwd: work, Args: args}
			if nodes > 1 {
				o.Cwd = filepath.Join(work, fmt.Sprint(n))
				toml := here.Replace(strings.Join(e2e.Commands(t, page, "protect-toml"), "\n"))
				shell(fmt.Sprintf("mkdir %[1]d; cp certs/ca.pem admin-access.key %[1]d; cp certs/node%[1]d.pem %[1]d/node.pem; "+
					"cp certs/node%[1]d-key.pem %[1]d/node-key.pem", n))
				if err := os.WriteFile(filepath.Join(o.Cwd, "secure.toml"), []byte(toml), 0o600); err != nil {
					t.Fatal(err)
				}
				// overrides the harness's default
				o.Args = append(o.Args, "--raft-listen", fmt.Sprintf("127.0.77.%d:%s", n, raft))
			}
			running = append(running, e2e.Launch(t, o))
		}
		for _, s := range running {
			s.AwaitLine("  API      https://")
		}
		running[0].AwaitLine("the ledger is protected")
		shell(lines[4])
		out := shell(e2e.Commands(t, page, "protect-use")...)
		if strings.Count(out, "one book") != 2 || !strings.Contains(out, "orders  writer  orders/") {
			t.Errorf("%s", out)
		}
		if status := shell("scribe status"); strings.Count(status, " ok\n") != nodes {
			t.Errorf("%s", status)
		}
		for _, s := range running {
			s.Stop()
		}
	}
}

// TestProtectQuickstart runs the quickstart's access key commands against an open ledger.
func TestProtectQuickstart(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	home := t.TempDir()
	script := "set -e\nexport HOME=" + home + " XDG_CONFIG_HOME=" + home + "\ncurl() { command curl --silent --show-error --fail-with-body \"$@\"; }\n" +
		strings.Join(e2e.Commands(t, "docs/getting-started/quickstart.md", "protect"), "\n") + "\nrm alice-access.key orders-access.key"
	if out, err := s.Shell(script); err != nil || !strings.Contains(out, "one book") {
		t.Errorf("%v\n%s", err, out)
	}
	s.Get("/v1/kv/orders/1").WantProblem(401, "unauthenticated")
}
