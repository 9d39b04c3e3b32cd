package main

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/vfs"
)

// newMembers gives the only node of newOfflineCLI a new address.
const newMembers = "1=10.1.0.1:9001"

// TestRecoverRequiresConfirmation checks that nothing changes unless the user answers yes.
func TestRecoverRequiresConfirmation(t *testing.T) {
	mem, c := newOfflineCLI(t)
	before, err := vfs.ReadFile(mem, "data/IDENTITY", 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name, input string
		terminal    bool
		args        []string
		wantErr     string
	}{
		{name: "no terminal", input: "y\n", wantErr: "--yes"},
		{name: "JSON", input: "y\n", terminal: true, args: []string{"--json"}, wantErr: "--yes"},
		{name: "no", input: "n\n", terminal: true, wantErr: "nothing was changed"},
		{name: "only the return key", input: "\n", terminal: true, wantErr: "nothing was changed"},
		{name: "the end of the input", terminal: true, wantErr: "nothing was changed"},
	} {
		c.terminal, c.stdin = tc.terminal, tc.input
		code, out, stderr := c.run(append([]string{"recover", "data", "--members", newMembers}, tc.args...)...)
		if code != exitFailure || !strings.Contains(stderr, tc.wantErr) || !strings.Contains(out, "10.1.0.1:9001") {
			t.Errorf("%s: exit %d, %s\n%s", tc.name, code, stderr, out)
		}
		if now, err := vfs.ReadFile(mem, "data/IDENTITY", 1<<20); err != nil || !bytes.Equal(now, before) {
			t.Fatalf("%s: the directory was changed: %v", tc.name, err)
		}
	}
	c.terminal, c.stdin = true, "y\n"
	checkGolden(t, "recover", regexp.MustCompile(`root [0-9a-f]{64}`).ReplaceAllString(c.mustRun("recover", "data", "--members", newMembers), "root ROOT"))
	id, err := identity.Read(mem, "data")
	if err != nil || len(id.Former()) != 1 || id.Unfinished() {
		t.Errorf("%+v, %v", id, err)
	}
	if out := c.mustRun("recover", "data", "--members", newMembers); !strings.Contains(out, "Nothing to do") {
		t.Errorf("the second time:\n%s", out)
	}
	if out := c.mustRun("inspect", "data"); !strings.Contains(out, "recovered from "+id.Former()[0]) {
		t.Errorf("inspect:\n%s", out)
	}
	c.terminal = false
	c.mustRun("fsck", "data")
}

func TestRecoverJSON(t *testing.T) {
	mem, c := newOfflineCLI(t)
	d := json.NewDecoder(strings.NewReader(c.mustRun("recover", "data", "--members", newMembers, "--yes", "--json")))
	var plan, done recoveryJSON
	if err := d.Decode(&plan); err != nil {
		t.Fatal(err)
	}
	if err := d.Decode(&done); err != nil {
		t.Fatal(err)
	}
	id, err := identity.Read(mem, "data")
	if err != nil || plan.Kind != "plan" || done.Kind != "recovered" || done.Becomes != id.ClusterID || done.ClusterID != id.Former()[0] ||
		done.Entries == 0 || done.LedgerID != id.LedgerID() {
		t.Errorf("%+v, %+v, %+v, %v", plan, done, id, err)
	}
}

// TestRecoverRejects checks that an unsuitable directory is left unchanged, and that a one-line
// error explains why.
func TestRecoverRejects(t *testing.T) {
	mem, c := newOfflineCLI(t)
	held, err := mem.Lock("data/LOCK")
	if err != nil {
		t.Fatal(err)
	}
	wantRejected := func(code int, wantErr string, args ...string) {
		t.Helper()
		got, out, stderr := c.run(append([]string{"recover", "--yes"}, args...)...)
		if got != code || !strings.Contains(stderr, wantErr) || out != "" {
			t.Errorf("%v: exit %d, %s%s", args, got, stderr, out)
		}
	}
	wantRejected(exitFailure, "a node is using this directory", "data")
	if err := held.Close(); err != nil {
		t.Fatal(err)
	}
	wantRejected(exitFailure, "no such directory", "nowhere")
	wantRejected(exitFailure, "not a data directory", "data/wal")
	wantRejected(exitFailure, "list all members", "data", "--members", "2=b:1,3=c:1")
	wantRejected(exitUsage, "--members", "data", "--members", "1:9001")
	wantRejected(exitUsage, "--members", "data", "--members", "")
	wantRejected(exitUsage, "arg")
	if err := mem.MkdirAll("empty"); err != nil {
		t.Fatal(err)
	}
	wantRejected(exitFailure, "empty", "empty")
	logs := listFiles(t, mem, "data/wal", ".log")
	flipBit(t, mem, logs[len(logs)-1], 200)
	wantRejected(exitFailure, "scribe fsck", "data")
}

// TestRecoverNothing checks that a single-node cluster needs no recovery.
func TestRecoverNothing(t *testing.T) {
	_, c := newOfflineCLI(t)
	out := c.mustRun("recover", "data")
	if !strings.Contains(out, "Nothing to do") || !strings.Contains(out, "root ") {
		t.Error(out)
	}
}
