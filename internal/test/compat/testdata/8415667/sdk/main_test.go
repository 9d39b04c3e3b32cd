//go:build sdk

// This file replaces main_test.go in the release's scenario suite, and uses its helpers.
// clients.sh copies it there, and provides the binaries.

package sdk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) {
	e2e.UseBinaries(filepath.Dir(os.Getenv("TEST_SCRIBE_NODE")))
	m.Run()
	for _, l := range languages {
		for len(l.idle) > 0 {
			(<-l.idle).stop()
		}
	}
}

// TestCompat runs the scenarios of this release's new verified features: a watch that is held to the
// history in which it began, and a query that keeps the state of its cursor.
func TestCompat(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir()) // hides the developer's login and known ledgers
	t.Run("idle-watch", sdkIdleWatch)
	t.Run("resumed-query", sdkResumedQuery)
}
