//go:build upgrade

package listings

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A ledger is a node with data for every kind of row, and a directory in which both versions of scribe run.
type ledger struct {
	dir string
	env []string
}

// A result is what a script gets from a command.
type result struct {
	status         int
	stdout, stderr string
}

// setup has one scribe command per line.
const setup = `key add shop --tenant shop --manage-subjects --to shop.key
key add till --tenant shop --append-only --allow-adds --to till.key
key add viewer --role reader --prefix orders/ --to viewer.key
tenant create gone
tenant close gone --yes
index add by-customer --prefix shop/orders/ --field customer --field total:number
put shop/orders/1 {"customer":"c1","total":12}
put shop/orders/2 {"customer":"c1","total":30} --access-key-file shop.key
put shop/orders/3 {"customer":"c2","total":7}
put shop/orders/4 {"customer":"c1","total":"unknown"}
put shop/users/ann plain
put shop/users/ann Ann --subject ann
put shop/users/bob Bob --subject bob
put shop/users/cy Cy --subject cy
add shop/balance 100
seal
put shop/orders/1 {"customer":"c1","total":15}
del shop/orders/3
put notes/größe"1" text
add shop/balance -30 --access-key-file till.key
erase bob --tenant shop --yes
put shop/users/di Di --subject di
subject hold cy --tenant shop
pay bank/transfers/1 bank/accounts/cash bank/accounts/ann 100
get shop/orders/2
verify shop/orders/1
context add local ENDPOINT`

// startLedger starts a node, and fills it with the released scribe.
func startLedger(t *testing.T) *ledger {
	if *e2e.Older == "" {
		t.Fatal("set -older to the directory with the last release's scribe")
	}
	l := &ledger{dir: t.TempDir()}
	archive := "SCRIBE_TIER_DIR=" + filepath.Join(l.dir, "archive")
	readLog := filepath.Join(l.dir, "live-reads.log")
	node := e2e.Start(t, e2e.Options{Env: append(e2e.NoCompaction(), archive, "SCRIBE_NODE_REGION=north",
		"SCRIBE_ACCESS_READ_LOG_FILE="+readLog, e2e.NewMasterKeyFile(t).Env())})
	verifier := node.VerifierKey()
	l.env = append(e2e.CleanEnv(), "XDG_CONFIG_HOME="+l.dir, "SCRIBE_ENDPOINT="+node.URL(""),
		"SCRIBE_KEY_FROM="+e2e.Protect(t, node).File("alice"))
	testkit.NoError(t, os.WriteFile(filepath.Join(l.dir, "ledger.key"), []byte(verifier), 0o600))
	for line := range strings.Lines(strings.ReplaceAll(setup, "ENDPOINT", node.URL(""))) {
		if r := l.run(t, *e2e.Older, strings.Fields(line)...); r.status != 0 {
			t.Fatalf("scribe %s: %+v", line, r)
		}
	}
	node.Publish() // Otherwise the upload could happen between two runs of a command.
	l.copyReadLog(t, readLog)
	return l
}

// copyReadLog copies the node's read log to reads.log once it has the setup's read. The listings
// are reads too, so the node's own file can grow between two runs of a command.
func (l *ledger) copyReadLog(t *testing.T, name string) {
	e2e.Eventually(t, func() string {
		text, err := os.ReadFile(name)
		testkit.NoError(t, err)
		wholeLines := text[:bytes.LastIndexByte(text, '\n')+1]
		testkit.NoError(t, os.WriteFile(filepath.Join(l.dir, "reads.log"), wholeLines, 0o600))
		if r := l.run(t, *e2e.Older, "readers", "shop/orders/2", "reads.log"); r.stdout == "" {
			return "the read log has no read of shop/orders/2: " + r.stderr
		}
		return ""
	})
}

// run runs the scribe in binDir with its output piped.
func (l *ledger) run(t *testing.T, binDir string, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), e2e.WaitTimeout)
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, filepath.Join(binDir, "scribe"), args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = l.dir, l.env, &stdout, &stderr
	err := cmd.Run()
	if !errors.As(err, new(*exec.ExitError)) {
		testkit.NoError(t, err)
	}
	testkit.NoError(t, ctx.Err())
	return result{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}
