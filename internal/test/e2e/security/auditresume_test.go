package security

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestFollowingAuditResumes restores a ledger under an audit that cosigns and is never restarted.
// No step of the operator, in either order, may cause a finding or an early confirmation.
func TestFollowingAuditResumes(t *testing.T) {
	t.Parallel()
	dir, old := t.TempDir(), e2e.Start(t, e2e.Options{})
	in := func(name string) string { return filepath.Join(dir, name) }
	keyFile, state, oldKey := in("ledger.key"), in("ledger.audit"), old.VerifierKey()
	e2e.SaveText(t, keyFile, oldKey)
	old.CLI(0, "audit", "keygen", "example.com", "--to", in("auditor.private"))
	old.Put("kept", "1")
	old.CLI(0, "backup", in("backup"))
	old.Put("lost", "1")
	old.AwaitSigned()
	restore := func(name string) *e2e.Process {
		old.CLI(0, "restore", in("backup"), in(name))
		node := e2e.Start(t, e2e.Options{Dir: in(name)})
		node.Put("restored", name)
		node.VerifierKey() // It waits for the new key.
		return node
	}

	var served atomic.Pointer[e2e.Process]
	var confirmed atomic.Pointer[e2e.Process] // the node that has got the last confirmation
	served.Store(old)
	front := httptest.NewServer(&httputil.ReverseProxy{Transport: testkit.ProxyTransport{}, Rewrite: func(r *httputil.ProxyRequest) {
		node := served.Load()
		r.Out.URL.Scheme, r.Out.URL.Host, r.Out.Host = "http", node.Addr, ""
		if r.In.Method != http.MethodGet && strings.Contains(r.In.URL.Path, "audit") {
			confirmed.Store(node)
		}
	}})
	defer front.Close()
	// betweenSteps changes the audit's surroundings while it is not in a step.
	betweenSteps := func(change func()) {
		lock, err := trust.Lock(t.Context(), state)
		if err != nil {
			t.Fatal(err)
		}
		defer lock.Close()
		change()
		confirmed.Store(nil)
	}
	serve := func(node *e2e.Process) { betweenSteps(func() { served.Store(node) }) }

	var output e2e.Output
	audit := exec.Command(filepath.Join(e2e.BinDir(), "scribe"), "audit", "--endpoint", front.URL, "--verifier-key", keyFile,
		"--state", state, "--cosign", in("auditor.private"), "--follow", "50ms")
	audit.Env, audit.Stdout, audit.Stderr = append(e2e.CleanEnv(), "XDG_CONFIG_HOME="+dir), &output, &output
	if err := audit.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = audit.Process.Kill() }() // It has usually ended.
	awaitConfirmation := func(node *e2e.Process) {
		t.Helper()
		e2e.Eventually(t, func() string {
			if confirmed.Load() != node {
				return "no confirmation:\n" + output.Tail(2<<10)
			}
			return ""
		})
	}
	awaitRefusal := func(text string) {
		t.Helper()
		before := len(output.String())
		e2e.Eventually(t, func() string {
			if !strings.Contains(output.String()[before:], text) {
				return "no error with " + text + ":\n" + output.Tail(2<<10)
			}
			return ""
		})
		if confirmed.Load() != nil {
			t.Fatalf("a confirmation preceded the error with %q", text)
		}
	}
	awaitConfirmation(old)
	lostState, err := os.ReadFile(state)
	if err != nil {
		t.Fatal(err)
	}

	first := restore("first")
	firstKey := first.VerifierKeys()[0]
	serve(first)
	awaitRefusal("ask the ledger's operator for the new key")
	e2e.SaveText(t, keyFile, firstKey)
	awaitRefusal("then run scribe trust accept-loss")
	betweenSteps(func() {
		first.CLI(0, "verify", "kept", "--verifier-key", firstKey, "--state", in("new.trust"))
		if err := os.Rename(in("new.trust"), state); err != nil {
			t.Fatal(err)
		}
	})
	awaitRefusal("records no accepted loss")
	first.CLI(0, "trust", "accept-loss", "--verifier-key", keyFile, "--state", state)
	awaitConfirmation(first)

	betweenSteps(func() {
		e2e.SaveText(t, state, string(lostState))
		e2e.SaveText(t, keyFile, oldKey)
		served.Store(old)
	})
	awaitRefusal("query a member of the new cluster")
	serve(first)
	awaitConfirmation(first)

	second := restore("second")
	secondKey := second.VerifierKeys()[0]
	second.CLI(0, "trust", "accept-loss", "--verifier-key", secondKey, "--state", state)
	serve(second)
	awaitRefusal("put the ledger's new key in the file")
	e2e.SaveText(t, keyFile, secondKey)
	awaitConfirmation(second)

	// The confirmation precedes the end of its step, and an interrupted step leaves the earlier failure as the result.
	betweenSteps(func() {})
	if err := audit.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if err := audit.Wait(); err != nil {
		t.Errorf("the audit ended with %v:\n%s", err, output.Tail(4<<10))
	}
}
