//go:build unix

package gateway

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A state file cannot be a pipe, but these two files can. The access key can be read only once.
func TestAccessKeyAndAnswerLogMayBePipes(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	pipe, secret := filepath.Join(t.TempDir(), "key"), l.Secret("shop")
	testkit.NoError(t, syscall.Mkfifo(pipe, 0o600))
	written := make(chan error, 1)
	go func() { written <- os.WriteFile(pipe, []byte(secret+"\n"), 0o600) }()

	g := l.startGateway("shop", "--access-key-file", pipe, "--answer-log", "/dev/stderr")
	testkit.NoError(t, <-written)

	g.call("transfer", transfersOf(payment("1", 1)), 200, "results.0.outcome=applied")
	g.call("get", `{"keys":["shop/bob"]}`, 200, "values.0.value=1", "proven.completeness=signed")
	g.AwaitLine(`"signatures"`)
}
