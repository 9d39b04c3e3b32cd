package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// newAuditCLI is like newTestCLI, with a server that signs checkpoints and serves entries and
// proofs.
func newAuditCLI(t *testing.T) (*ledgerServer, *testCLI) {
	l, c := newTestCLI(t)
	key, err := sign.NewKey("ledger.test", rand.NewChaCha8([32]byte{1}))
	if err != nil {
		t.Fatal(err)
	}
	l.key = key
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l.mu.Lock()
		defer l.mu.Unlock()
		q := r.URL.Query()
		var from, to uint64
		switch r.URL.Path {
		case "/v1/proof/consistency":
			fmt.Sscan(q.Get("from")+" "+q.Get("to"), &from, &to)
			if to > l.size {
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusBadRequest)
				io.WriteString(w, `{"type":"urn:scribe:problem:bad_request","status":400,"code":"bad_request"}`)
				return
			}
			leaves := l.leaves(to)
			json.NewEncoder(w).Encode(map[string]any{"from": from, "to": to, "from_root": merkle.RootOf(leaves[:from]).String(),
				"to_root": merkle.RootOf(leaves).String(), "proof": hexHashes(merkle.ConsistencyProof(from, to, nodeFunc(leaves)))})
		case "/v1/entries":
			fmt.Sscan(q.Get("from"), &from)
			entries := []any{}
			for ; from < l.size; from++ {
				entries = append(entries, map[string]any{"seq": from, "time": "1970-01-01T00:00:00.000001Z", "op": "put", "key": "a",
					"value": l.value(from), "size": len(l.value(from)), "leaf_hash": merkle.Hash{}.String()})
			}
			json.NewEncoder(w).Encode(map[string]any{"entries": entries})
		case "/checkpoint/key/changes":
			io.WriteString(w, `{"changes":[]}`)
		default:
			l.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	c.env[endpointEnv] = server.URL
	return l, c
}

// TestAudit checks that an audit resumes from the previous one and detects a ledger with a
// different history.
func TestAudit(t *testing.T) {
	l, c := newAuditCLI(t)
	state := filepath.Join(t.TempDir(), "ledger.audit")
	out := c.mustRun("audit", "--state", state)
	for _, want := range []string{"ledger.test", "5 entries, root", "as presented by the source", "all holds"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q lacks %q", out, want)
		}
	}
	l.size = 9
	var doc struct {
		Clean          bool
		Entries        uint64
		Audited_before uint64
	}
	if err := json.Unmarshal([]byte(c.mustRun("audit", "--state", state, "--json")), &doc); err != nil || !doc.Clean || doc.Entries != 4 || doc.Audited_before != 5 {
		t.Errorf("%+v, %v", doc, err)
	}
	l.size = 7
	if code, _, stderr := c.run("audit", "--state", state); code != exitFailure || !strings.Contains(stderr, "is lagging") {
		t.Errorf("lagging node: exit %d, %q", code, stderr)
	}
	if code, _, stderr := c.run("audit", "--state", state, "--detailed-exit-codes"); code != exitBehind {
		t.Errorf("lagging node, with detailed exit codes: exit %d, %q", code, stderr)
	}
	l.size, l.salt = 12, "!"
	code, out, _ := c.run("audit", "--state", state)
	if code != exitCorrupt || !strings.Contains(out, "DOES NOT HOLD  history") || strings.Count(out, "— ledger.test") != 2 {
		t.Errorf("different history: exit %d, %q", code, out)
	}
	l.salt = ""
	if code, out, _ := c.run("audit", "--state", state, "--all"); code != exitCorrupt || !strings.Contains(out, "0 new, 1 known") || !strings.Contains(out, "up to entry 11") {
		t.Errorf("the first history after a fork: exit %d, %q", code, out)
	}
	if err := os.WriteFile(state, []byte("garbage"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := c.run("audit", "--state", state); code != exitFailure || !strings.Contains(stderr, "remove it to trust the ledger's current state") {
		t.Errorf("corrupt state file: exit %d, %q", code, stderr)
	}
}

// TestAuditSharesTheRememberedCheckpoint checks audits without a state file against scribe verify.
func TestAuditSharesTheRememberedCheckpoint(t *testing.T) {
	for name, hasKey := range map[string]bool{"with a key": true, "without a key": false} {
		t.Run(name, func(t *testing.T) {
			l, c := newAuditCLI(t)
			audit := []string{"audit"}
			if hasKey {
				audit = append(audit, "--verifier-key", l.key.Verifier())
			}

			c.expect(exitOK, "", "verify", "a")
			l.size = 9
			c.expect(exitOK, "", audit...)
			if out := c.mustRun("trust"); !strings.Contains(out, "9 entries") {
				t.Errorf("the audit has not updated the checkpoint: %q", out)
			}

			l.size = 6
			c.expect(exitBehind, "fewer than seen before", append(audit, "--detailed-exit-codes")...)

			l.size, l.salt = 12, "!"
			out := c.expect(exitCorrupt, "scribe trust forget", audit...)
			if !strings.Contains(out, "DOES NOT HOLD  history") || strings.Count(out, "— ledger.test") != 2 {
				t.Errorf("the report of a fork is %q", out)
			}
			c.expect(exitOK, "", append(audit, "--state", filepath.Join(t.TempDir(), "ledger.audit"))...)

			// The fork has not replaced the remembered checkpoint.
			l.salt = ""
			c.expect(exitOK, "", audit...)

			l.size, l.salt = 15, "!"
			c.mustRun("trust", "forget", "--all")
			c.expect(exitOK, "", audit...)
			l.salt = ""
			c.expect(exitCorrupt, "scribe trust forget", "verify", "a", "--verifier-key", l.key.Verifier())
		})
	}
}

func TestAuditRejectsAnotherLedgerAtAKnownAddress(t *testing.T) {
	l, c := newAuditCLI(t)
	c.expect(exitOK, "", "audit")

	l.key = otherKey(t, "other.test")
	c.expect(exitFailure, "is not the one seen before", "audit")
	c.expect(exitOK, "", "audit", "--verifier-key", l.key.Verifier())
}

// TestAuditKey checks that only the given verifier key is trusted.
func TestAuditKey(t *testing.T) {
	l, c := newAuditCLI(t)
	c.mustRun("audit", "--verifier-key", l.key.Verifier())
	other, err := sign.NewKey("ledger.test", rand.NewChaCha8([32]byte{2}))
	if err != nil {
		t.Fatal(err)
	}
	if code, out, _ := c.run("audit", "--verifier-key", other.Verifier()); code != exitCorrupt || !strings.Contains(out, "checkpoint") {
		t.Errorf("exit %d, %q", code, out)
	}
	l.key = nil
	if code, _, stderr := c.run("audit"); code != exitFailure {
		t.Errorf("a ledger without a key: exit %d, %q", code, stderr)
	}
}

func TestAuditRejectsWitnessKey(t *testing.T) {
	l, c := newAuditCLI(t)
	t.Chdir(t.TempDir())
	key := strings.TrimSpace(c.mustRun("audit", "keygen", "test", "--to", "private"))
	if err := os.WriteFile("policy", []byte("witness own "+key+"\nquorum own\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	code, _, stderr := c.run("audit", "--state", "state", "--cosign", "private", "--policy", "policy", "--verifier-key", l.key.Verifier())
	if code != exitUsage || !strings.Contains(stderr, "is a witness's") {
		t.Errorf("exit %d, %q", code, stderr)
	}
}

func TestAuditUsage(t *testing.T) {
	_, c := newAuditCLI(t)
	for _, args := range [][]string{
		{"--bucket", "a", "--data-dir", "b"},
		{"--bucket", "a", "--endpoint", c.env[endpointEnv]},
		{"--metrics", "127.0.0.1:0"},
		{"--follow", "1m", "--metrics", "9101"},
		{"--follow", "-1s"},
		{"--cosign", "a", "--no-values"},
		{"--cosign", "a"},
		{"--cosign", ""},
		{"--answer-log", "a"},
		{"keygen", "a"},
	} {
		if code, _, stderr := c.run(append([]string{"audit"}, args...)...); code != exitUsage {
			t.Errorf("%v: exit %d, %q", args, code, stderr)
		}
	}
}

// TestTamperDemo checks that the changed byte is detected and that the ledger is only read.
func TestTamperDemo(t *testing.T) {
	_, c := newAuditCLI(t)
	t.Setenv("TMPDIR", t.TempDir())
	out := c.mustRun("tamper-demo")
	for _, want := range []string{"a was   v", "without an error", "DOES NOT HOLD  entry", "segment  0000000000000000-0000000000000004", "block    at offset", "entry    4",
		"key      a"} {
		if !strings.Contains(out, want) {
			t.Errorf("%s lacks %q", out, want)
		}
	}
	if out := c.mustRun("tamper-demo", "--json"); !json.Valid([]byte(out)) {
		t.Errorf("no JSON: %s", out)
	}
	if code, _, stderr := c.run("tamper-demo", "b"); code != exitFailure || !strings.Contains(stderr, "specify another key") {
		t.Errorf("exit %d, %q", code, stderr)
	}
	if left, err := os.ReadDir(os.TempDir()); err != nil || len(left) > 0 {
		t.Errorf("leftover files: %v, %v", left, err)
	}
}

// TestAuditFollows checks that --follow runs until stopped and exports metrics, and that any
// violation determines the exit status.
func TestAuditFollows(t *testing.T) {
	l, c := newAuditCLI(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	read, write := io.Pipe()
	a := newApp(&environment{stdin: strings.NewReader(""), stderr: io.Discard, fs: c.fs, getenv: func(name string) string { return c.env[name] },
		isTerminal: func(any) bool { return false }}, write, "")
	ended := make(chan int, 1)
	go func() {
		ended <- a.run(ctx, []string{"audit", "--follow", "1ms", "--metrics", "127.0.0.1:0"})
		write.Close()
	}()
	var at string
	lines := bufio.NewScanner(read)
	metric := func(want string) {
		t.Helper()
		resp, err := http.Get(at)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if b, _ := io.ReadAll(resp.Body); !strings.Contains(string(b), "\n"+want+"\n") {
			t.Errorf("%s is missing from\n%s", want, b)
		}
	}
	for lines.Scan() {
		what, rest, _ := strings.Cut(lines.Text(), " ")
		switch {
		case what == "metrics":
			at = strings.TrimSpace(rest)
		case what == "result":
			metric("scribe_audit_entries 5")
			metric("scribe_audit_findings 0")
			l.mu.Lock()
			l.salt = "!" // a different history of the same length
			l.mu.Unlock()
		case what == "DOES":
			metric("scribe_audit_findings 1")
			stop()
			go io.Copy(io.Discard, read)
			if code := <-ended; code != exitCorrupt {
				t.Errorf("exit %d", code)
			}
			return
		}
	}
	t.Fatalf("the audit exited early with status %d", <-ended)
}
