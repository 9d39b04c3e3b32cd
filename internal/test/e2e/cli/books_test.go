package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A period that ends after the archive's last entry would leave a later add unchecked.
func TestBooksNeedAnArchiveThatCoversThePeriod(t *testing.T) {
	t.Parallel()
	archive := t.TempDir()
	node := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_TIER_DIR=" + archive}})
	run := func(command string, status int, want string) {
		t.Helper()
		code, out, stderr := e2e.Run(t, []string{"SCRIBE_ENDPOINT=" + node.URL("")}, "scribe", strings.Fields(command)...)
		if code != status || !strings.Contains(out+stderr, want) {
			t.Fatalf("%s: status %d\n%s%s", command, code, out, stderr)
		}
	}
	payAndPublish := func(id string) {
		run("pay t/"+id+" a/bank a/ann 100", 0, "")
		run("seal", 0, "")
		run("tier", 0, "")
	}
	payAndPublish("1")
	run("add a/ann 1000", 0, "")
	books := "books --accounts a/ --records t/ --verifier-key " + node.VerifierKey() + " --bucket dir:" + archive +
		" --to-time " + time.Now().Format(time.RFC3339Nano)
	run(books, 1, "may lack the period's end")
	payAndPublish("2")
	run(books, 1, "changes by +1000")
}
