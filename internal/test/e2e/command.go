package e2e

import (
	"os/exec"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// StartCommand starts a program that runs until it is stopped, collects its output in the Log, and kills
// it when the test ends.
func StartCommand(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	p := &Process{T: t, Cmd: cmd, Log: &Output{}, Done: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = p.Log, p.Log
	testkit.NoError(t, cmd.Start())

	go func() {
		_ = cmd.Wait() // The result is in ProcessState.
		close(p.Done)
	}()
	t.Cleanup(p.Kill)
	return p
}
