package interop

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// timeout limits every wait. Only a failing test reaches it.
const timeout = 2 * time.Minute

// command prepares a binary from .bin. It inherits no settings or proxy from the environment.
func command(ctx context.Context, t *testing.T, program string, args ...string) *exec.Cmd {
	t.Helper()
	path, err := exec.LookPath(filepath.Join("../../..", ".bin", program))
	if err != nil {
		t.Fatalf("%v; make interop builds it", err)
	}
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env = []string{"HOME=" + t.TempDir(), testkit.NoMetadataService}
	return cmd
}

// run runs a program, checks its exit code and returns its output.
func run(t *testing.T, code int, program string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	cmd := command(ctx, t, program, args...)
	out, err := cmd.CombinedOutput()
	if err != nil && !errors.As(err, new(*exec.ExitError)) || cmd.ProcessState.ExitCode() != code {
		t.Fatalf("%s %q: %v, want exit code %d\n%s", program, args, err, code, out)
	}
	return string(out)
}

// A process is a server that can be killed and restarted.
type process struct {
	program   string
	args, env []string
	logFile   string
	cmd       *exec.Cmd // nil while the server is down
}

// start starts the server. It is killed at the end of the test that first started it.
func (p *process) start(t *testing.T) {
	t.Helper()
	if p.logFile == "" {
		p.logFile = writeFile(t, "")
		t.Cleanup(func() {
			p.kill()
			if log := p.log(t); t.Failed() {
				t.Logf("%s %q:\n%s", p.program, p.args, log[max(0, len(log)-2000):])
			}
		})
	}
	out, err := os.OpenFile(p.logFile, os.O_WRONLY|os.O_APPEND, 0)
	testkit.NoError(t, err)
	defer out.Close()
	cmd := command(context.Background(), t, p.program, p.args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Env, p.env...), out, out
	testkit.NoError(t, cmd.Start())
	p.cmd = cmd
}

func (p *process) kill() {
	if p.cmd != nil {
		_ = p.cmd.Process.Kill() // It may already have exited.
		_ = p.cmd.Wait()
		p.cmd = nil
	}
}

func (p *process) log(t *testing.T) string { return readFile(t, p.logFile) }

// writeFile writes text to a new private file and returns its name.
func writeFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	testkit.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	testkit.NoError(t, err)
	return string(b)
}

// takenAddrs prevents a test from reusing the address of another test's stopped server.
var takenAddrs sync.Map

// freeAddr returns a loopback address whose port is above those of e2e and below the ephemeral
// range.
func freeAddr(t *testing.T) string {
	t.Helper()
	for range 1000 {
		addr := fmt.Sprintf("127.0.0.1:%d", 30_000+rand.IntN(2700))
		if _, taken := takenAddrs.LoadOrStore(addr, true); taken {
			continue
		}
		if l, err := net.Listen("tcp", addr); err == nil {
			testkit.NoError(t, l.Close())
			return addr
		}
	}
	t.Fatal("no free port")
	return ""
}
