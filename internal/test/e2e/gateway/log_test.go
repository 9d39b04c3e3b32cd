package gateway

import (
	"bufio"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// startPiped starts a scribe command whose standard error has lost its reader. It returns the read end of
// the command's standard output.
func (l *ledger) startPiped(args ...string) (*e2e.Process, *os.File) {
	t := l.T
	stdout, stdoutEnd, err := os.Pipe()
	testkit.NoError(t, err)
	defer stdoutEnd.Close()
	t.Cleanup(func() { stdout.Close() })
	stderr, stderrEnd, err := os.Pipe()
	testkit.NoError(t, err)
	defer stderrEnd.Close()
	testkit.NoError(t, stderr.Close())

	cmd := exec.Command(filepath.Join(e2e.BinDir(), "scribe"), args...)
	cmd.Env = append(e2e.CleanEnv(), "SCRIBE_ENDPOINT="+l.Nodes[0].URL(""), "SCRIBE_KEY_FROM="+l.File("alice"))
	cmd.Stdout, cmd.Stderr = stdoutEnd, stderrEnd
	testkit.NoError(t, cmd.Start())
	p := &e2e.Process{T: t, Cmd: cmd, Log: &e2e.Output{}, Done: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // The result is in ProcessState.
		close(p.Done)
	}()
	t.Cleanup(p.Kill)
	return p, stdout
}

func readLine(t *testing.T, stdout *os.File) string {
	t.Helper()
	line, err := bufio.NewReader(stdout).ReadString('\n')
	testkit.NoError(t, err)
	return strings.TrimSpace(line)
}

func wantEndBySignal(p *e2e.Process, want syscall.Signal) {
	p.T.Helper()
	p.Wait()
	if status := p.Cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != want {
		p.T.Errorf("%s ended with %v, want the signal %v", p.Cmd, p.Cmd.ProcessState, want)
	}
}

func TestLogReaderExits(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	l.MustRun("put", "a", "0")

	// Under nohup, a child would inherit that SIGHUP is ignored, unless its parent handles the signal.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)

	p, stdout := l.startPiped("gateway", "--listen", "127.0.0.1:0", "--verifier-key", l.verifier, "--state", filepath.Join(l.Dir, "state"))
	p.Addr = strings.TrimPrefix(readLine(t, stdout), "listening on http://")
	g := &gateway{Process: p, secret: l.Secret("alice"), http: &http.Client{Transport: &http.Transport{}}}
	for i := range 2 {
		if status, text := g.send("POST", "/verified/transfer", transfersOf(payment(fmt.Sprint(i), 1))); status != http.StatusOK {
			t.Fatalf("payment %d: status %d: %s", i, status, text)
		}
	}
	testkit.Await(t, "the count of lost lines", func() bool {
		_, metrics := g.send("GET", "/metrics", "")
		return strings.Contains(metrics, "\nscribe_log_dropped_lines_total ") && !strings.Contains(metrics, "dropped_lines_total 0\n")
	})
	p.Signal(syscall.SIGHUP)
	wantEndBySignal(p, syscall.SIGHUP)

	// The watch warns of its unused answer log before its first result.
	for _, line := range []string{"watch --from 0 --answer-log " + filepath.Join(l.Dir, "answers"), "audit --follow 100ms --json"} {
		p, stdout := l.startPiped(strings.Fields(line)...)
		readLine(t, stdout)
		testkit.NoError(t, stdout.Close())
		l.MustRun("put", "a", "1")
		wantEndBySignal(p, syscall.SIGPIPE)
	}
}
