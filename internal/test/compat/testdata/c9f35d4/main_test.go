//go:build sdk

// This file replaces main_test.go in the release's end-to-end tests, and uses their helpers.
// clients.sh copies it there, and provides the binaries and the COMPAT_ variables.

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// binDir returns the directory that holds the released scribe and the current scribe-node.
func binDir() string { return filepath.Dir(os.Getenv("TEST_SCRIBE_NODE")) }

func TestMain(m *testing.M) {
	// The commands under test must not use the developer's login or known ledgers.
	config, err := os.MkdirTemp("", "scribe-compat-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(config)
	os.Setenv("XDG_CONFIG_HOME", config)
	m.Run()
}

// TestCompat runs the selected tests. Unlike a -run pattern, it does not compile if one is missing.
func TestCompat(t *testing.T) {
	t.Run("node", testNodeIsCurrent)
	t.Run("indexes", testIndexCommands)
	t.Run("erasure", TestCLIErasure)
	t.Run("reads", TestVerifiedCommands)
	t.Run("newest", TestVerifyNewest)
	t.Run("evidence", TestEvidenceCommands)
	t.Run("sdk", func(t *testing.T) {
		t.Parallel()
		TestSDK(t)
	})
}

// testNodeIsCurrent checks that the nodes which the tests start, alone or as a cluster, run the
// current binary at its newest feature level.
func testNodeIsCurrent(t *testing.T) {
	t.Parallel()
	current, err := os.Stat(os.Getenv("COMPAT_NODE"))
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range []*process{start(t, options{}), formCluster(t, clusterOptions{}).leader().process} {
		var status clusterStatus
		if err := (&peer{process: node}).getJSON("/cluster/status", &status); err != nil {
			t.Fatal(err)
		}
		if want := os.Getenv("COMPAT_LEVEL"); fmt.Sprint(status.Level) != want {
			t.Errorf("the node is at feature level %d, want %q", status.Level, want)
		}
		if runtime.GOOS == "linux" {
			if running, err := os.Stat(fmt.Sprintf("/proc/%d/exe", node.pid())); err != nil || !os.SameFile(running, current) {
				t.Errorf("the node does not run %s (error: %v)", os.Getenv("COMPAT_NODE"), err)
			}
		}
	}
}

// testIndexCommands verifies index queries, their evidence and the rows with scribe, and thereby
// with the Go client. The release tests those only against a node in the test's process.
func testIndexCommands(t *testing.T) {
	t.Parallel()
	s := newSample(t)
	s.mustRun(`scribe checkpoint --key > ledger.key
		scribe put t/1 '{"customer":42,"date":"2026-03-05"}'
		scribe put t/2 '{"customer":42,"date":"2026-04-02"}'
		scribe index add by-customer --prefix t/ --field customer --field date:time
		scribe put t/3 '{"customer":42,"date":"2026-03-01"}'`)
	s.seal() // so that proofs cover both a segment and newer entries
	s.mustRun(`scribe put t/2 '{"customer":7,"date":"2026-04-02"}'`)
	for query, want := range map[string]string{
		"--eq 42":                     "t/3 t/1",
		"--eq 42 --history":           "t/3 t/1 t/2",
		"--eq 42 --from 2026-03-02":   "t/1",
		"--eq 42 --reverse --limit 1": "t/1",
		"--eq 8":                      "",
	} {
		out := s.mustRun(`scribe index query by-customer --key ledger.key --json ` + query + ` | sed 's/.*"key":"\([^"]*\)".*/\1/'`)
		if got := strings.Join(strings.Fields(out), " "); got != want {
			t.Errorf("scribe index query %s: got %q, want %q", query, got, want)
		}
	}
	s.mustRun(`scribe evidence --index by-customer --eq 42 -o answer.html
		scribe verify --proof answer.html --key ledger.key
		scribe audit --key ledger.key`)
}
