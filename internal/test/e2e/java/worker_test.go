//go:build java

package java

import (
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A worker is a process of the example.
type worker struct {
	*e2e.Process
	input io.WriteCloser
}

func startWorker(t *testing.T, classPath string, gateway *e2e.Process, keyFile string) *worker {
	cmd := exec.Command("java", quickJVM, "-cp", classPath, "example.Main", gateway.URL(""), keyFile)
	input, err := cmd.StdinPipe()
	testkit.NoError(t, err)
	return &worker{Process: startCommand(t, cmd), input: input}
}

// send queues commands, without waiting for their results.
func (w *worker) send(commands ...string) {
	w.T.Helper()
	_, err := fmt.Fprintln(w.input, strings.Join(commands, "\n"))
	testkit.NoError(w.T, err)
}

// awaitOutcome returns the first outcome that the worker prints for a payment.
func (w *worker) awaitOutcome(id string) string {
	w.T.Helper()
	prefix := "payment " + id + ": "
	return strings.TrimPrefix(w.AwaitLine(prefix), prefix)
}

// finish ends the input, expects an exit status, and returns all that the worker has printed.
func (w *worker) finish(wantStatus int) string {
	w.T.Helper()
	_ = w.input.Close() // already closed if the process has exited
	if status := w.Wait(); status != wantStatus {
		w.T.Fatalf("the example exited with %d, want %d", status, wantStatus)
	}
	return w.Log.String()
}
