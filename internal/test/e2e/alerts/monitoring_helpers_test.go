package alerts

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// startAuditor saves the ledger's verifier key in keyFile and starts an auditor for a node. The
// result's address serves the auditor's metrics.
func startAuditor(t *testing.T, of *e2e.Peer, keyFile string, flags ...string) *e2e.Process {
	of.AwaitSigned()
	e2e.SaveText(t, keyFile, of.CLI(0, "checkpoint", "--verifier-key"))
	addr := e2e.FreePorts(t, 1)[0]
	args := []string{"audit", "--endpoint", of.Addr, "--verifier-key", keyFile, "--state", keyFile + ".audit", "--follow", "1s", "--metrics", addr}
	return startAuxiliary(t, addr, filepath.Join(e2e.BinDir(), "scribe"), append(args, flags...)...)
}

// startForwarder starts a forwarder that posts a node's entries to receive. The result's address serves
// the forwarder's metrics.
func startForwarder(t *testing.T, of *e2e.Peer, receive http.HandlerFunc) *e2e.Process {
	receiver := httptest.NewServer(receive)
	t.Cleanup(receiver.Close)

	of.AwaitSigned()
	dir := t.TempDir()
	keyFile := e2e.SaveText(t, filepath.Join(dir, "ledger.pub"), of.CLI(0, "checkpoint", "--verifier-key"))
	addr := e2e.FreePorts(t, 1)[0]
	return startAuxiliary(t, addr, filepath.Join(e2e.BinDir(), "scribe"), "forward", "--endpoint", of.Addr, "--verifier-key", keyFile,
		"--to", receiver.URL, "--position", filepath.Join(dir, "position"), "--metrics", addr)
}

// startAuxiliary runs a process other than a node, listening on addr, until the test ends.
func startAuxiliary(t *testing.T, addr, program string, args ...string) *e2e.Process {
	s := &e2e.Process{T: t, Addr: addr, Cmd: exec.Command(program, args...), Log: &e2e.Output{}, Done: make(chan struct{})}
	s.Cmd.Env, s.Cmd.Stdout, s.Cmd.Stderr = e2e.CleanEnv(), s.Log, s.Log
	if err := s.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = s.Cmd.Wait() // the result is in ProcessState
		close(s.Done)
	}()
	t.Cleanup(func() {
		s.Kill()
		if t.Failed() {
			t.Logf("%s wrote:\n%s", program, s.Log.Tail(1<<10))
		}
	})
	return s
}

// certify issues the member's certificate from the CA in dir and returns the variables that
// configure it.
func certify(p *e2e.Peer, dir, days string) []string {
	name := fmt.Sprint("node", p.ID)
	e2e.IssueCert(p.T.(*testing.T), dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.ID), "--days", days)
	return e2e.MemberTLS(dir, name, "require")
}
