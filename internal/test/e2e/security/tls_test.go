package security

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestTLS writes and reads a value over HTTPS, and checks that each kind of TLS failure is
// explained in one line.
func TestTLS(t *testing.T) {
	dir, other := e2e.NewCA(t), e2e.NewCA(t)
	e2e.IssueCert(t, dir, "node", "node", "127.0.0.1")
	e2e.IssueCert(t, dir, "client", "client")
	e2e.IssueCert(t, other, "client", "client")
	file := func(dir, name string) string { return filepath.Join(dir, name) }
	o := e2e.TLSOptions(dir, "node")
	o.Args = append(o.Args, "--tls-client-ca-file", file(dir, "ca.pem"))
	s := e2e.StartTLS(t, o)
	e2e.IssueCert(t, dir, "node", "elsewhere", "10.0.0.1")
	misnamed := e2e.StartTLS(t, e2e.TLSOptions(dir, "elsewhere"))
	ask := func(endpoint, ca, client string, args ...string) (int, string, string) {
		t.Helper()
		env := []string{"SCRIBE_ENDPOINT=" + endpoint}
		if ca != "" {
			env = append(env, "SCRIBE_CA_FILE="+file(ca, "ca.pem"))
		}
		if client != "" {
			env = append(env, "SCRIBE_CERT_FILE="+file(client, "client.pem"), "SCRIBE_KEY_FILE="+file(client, "client-key.pem"))
		}
		return e2e.Run(t, env, "scribe", args...)
	}
	url := "https://" + s.Addr
	if code, _, errs := ask(url, dir, dir, "put", "greeting", "hello"); code != 0 {
		t.Fatalf("put: %d, %s", code, errs)
	}
	if code, out, errs := ask(url, dir, dir, "get", "greeting"); code != 0 || strings.TrimSpace(out) != "hello" {
		t.Errorf("get: %d, %q, %s", code, out, errs)
	}
	if code, out, errs := ask(url, dir, dir, "status"); code != 0 || !strings.Contains(out, "leader 1") {
		t.Errorf("status: %d, %q, %s", code, out, errs)
	}
	for name, tc := range map[string]struct {
		endpoint, ca, client string
		wantOutput           []string
	}{
		"no CA":                 {url, "", "", []string{"unknown authority", "--ca-file"}},
		"the wrong CA":          {url, other, dir, []string{"unknown authority", "--ca-file"}},
		"the wrong name":        {"https://" + misnamed.Addr, dir, dir, []string{"valid for 10.0.0.1, not 127.0.0.1"}},
		"no certificate":        {url, dir, "", []string{"certificate required", "--cert-file"}},
		"another CA's client":   {url, dir, other, []string{"unknown certificate authority", "--cert-file"}},
		"no TLS":                {"http://" + s.Addr, "", "", []string{"400", "use https://"}},
		"no TLS, and a CA file": {"http://" + s.Addr, dir, "", []string{"--ca-file", "use https://"}},
	} {
		code, out, errs := ask(tc.endpoint, tc.ca, tc.client, "put", "wrong", "x")
		if code == 0 || out != "" || strings.Count(errs, "\n") != 1 || strings.Contains(errs, "may or may not") {
			t.Errorf("%s: exit status %d, %q, %s", name, code, out, errs)
		}
		for _, text := range tc.wantOutput {
			if !strings.Contains(errs, text) {
				t.Errorf("%s: the error does not contain %q: %s", name, text, errs)
			}
		}
	}
	s.AwaitLine("TLS handshake error")
	large := filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(large, make([]byte, 8<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 5 {
		if code, _, errs := ask(url, dir, "", "put", "wrong", "@"+large); code != 1 || !strings.Contains(errs, "certificate required") ||
			strings.Contains(errs, "may or may not") {
			t.Errorf("a large value without a certificate: exit status %d, %s", code, errs)
		}
	}
	if code, _, errs := ask(url, dir, dir, "get", "wrong"); code != 1 || !strings.Contains(errs, "key_not_found") {
		t.Errorf("get after the rejected writes: %d, %s", code, errs)
	}
	s.Stop()

	plain := e2e.Start(t, e2e.Options{})
	if code, _, errs := ask("https://"+plain.Addr, dir, dir, "get", "a"); code != 1 || !strings.Contains(errs, "does not use TLS on this port") {
		t.Errorf("TLS to a plaintext port: %d, %s", code, errs)
	}
}

// TestNewCertificateUnderLoad replaces the certificate with and without SIGHUP, and once with an
// invalid file. No request may fail.
func TestNewCertificateUnderLoad(t *testing.T) {
	dir := e2e.NewCA(t)
	e2e.IssueCert(t, dir, "node", "node", "127.0.0.1")
	s := e2e.StartTLS(t, e2e.TLSOptions(dir, "node"))
	var stop atomic.Bool
	var written atomic.Int64
	var load sync.WaitGroup
	for i := range 4 {
		c := e2e.ClientTrusting(t, dir, i%2 == 0)
		load.Go(func() {
			for n := 0; !stop.Load(); n++ {
				req, err := http.NewRequest("PUT", fmt.Sprintf("https://%s/v1/kv/%d-%d", s.Addr, i, n), bytes.NewReader([]byte("x")))
				if err != nil {
					t.Error(err)
					return
				}
				resp, err := c.Do(req)
				if err != nil {
					t.Errorf("a write failed: %v", err)
					return
				}
				resp.Body.Close()
				if resp.StatusCode != 201 {
					t.Errorf("write: status %d", resp.StatusCode)
				}
				written.Add(1)
			}
		})
	}
	defer load.Wait()
	defer stop.Store(true)
	fresh := e2e.ClientTrusting(t, dir, false)
	served := func() string {
		resp, err := fresh.Get("https://" + s.Addr + "/health")
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp.TLS.PeerCertificates[0].SerialNumber.String()
	}
	for _, signal := range []bool{false, true} {
		before, count := served(), written.Load()
		e2e.IssueCert(t, dir, "node", "node", "127.0.0.1")
		if signal {
			s.Signal(syscall.SIGHUP)
		}
		e2e.Eventually(t, func() string {
			if served() == before || written.Load() < count+20 {
				return "the old certificate is served, or nothing is written"
			}
			return ""
		})
	}
	before := served()
	if err := os.WriteFile(filepath.Join(dir, "node.pem"), []byte("nothing"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.AwaitLine("cannot use the new certificate")
	if served() != before {
		t.Error("an invalid file replaced the certificate")
	}
}

// TestExpiredCertificate checks that a node does not start with an expired certificate, that both
// sides report one that expires in use, and that a new one takes effect without a restart.
func TestExpiredCertificate(t *testing.T) {
	dir := e2e.NewCA(t)
	ca, err := certs.OpenAuthority(dir, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	lasting := func(d time.Duration, from time.Time) {
		t.Helper()
		if _, err := ca.Issue(certs.Node, "node", []string{"127.0.0.1"}, d, from, true); err != nil {
			t.Fatal(err)
		}
	}
	o := e2e.TLSOptions(dir, "node")
	lasting(time.Hour, time.Now().Add(-2*time.Hour))
	for _, flag := range []string{"--bootstrap", "--check-config"} {
		code, _, errs := e2e.Run(t, nil, "scribe-node", append([]string{flag, "--listen", "127.0.0.1:0", "--raft-listen", "127.0.0.1:0"}, o.Args...)...)
		if code != 2 || strings.Count(errs, "\n") != 1 || !strings.Contains(errs, "expired on") || !strings.Contains(errs, "tls.cert_file") {
			t.Errorf("%s: exit status %d, %s", flag, code, errs)
		}
	}
	lasting(5*time.Second, time.Now())
	s := e2e.StartTLS(t, o)
	s.AwaitLine("the certificate expired on")
	env := []string{"SCRIBE_ENDPOINT=https://" + s.Addr, "SCRIBE_CA_FILE=" + filepath.Join(dir, "ca.pem")}
	if code, _, errs := e2e.Run(t, env, "scribe", "put", "a", "b"); code != 1 || !strings.Contains(errs, "expired") {
		t.Errorf("exit status %d, %s", code, errs)
	}
	lasting(time.Hour, time.Now())
	e2e.Eventually(t, func() string {
		if code, _, errs := e2e.Run(t, env, "scribe", "put", "a", "b"); code != 0 {
			return errs
		}
		return ""
	})
}

// TestSecurityPage runs the commands in docs/operations/security.md in order: first with server
// TLS, then with mutual TLS.
func TestSecurityPage(t *testing.T) {
	const page = "docs/operations/security.md"
	work := t.TempDir()
	shell := func(addr string, lines []string) {
		t.Helper()
		script := "set -e\ncurl() { command curl --silent --show-error --fail-with-body \"$@\"; }\n" +
			strings.NewReplacer("10.0.0.1:8001", addr, "10.0.0.1", "127.0.0.2").Replace(strings.Join(lines, "\n"))
		cmd := exec.Command("bash", "-c", script)
		cmd.Dir, cmd.Env = work, append(e2e.CleanEnv(), "PATH="+e2e.BinDir()+":"+os.Getenv("PATH"))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s\n%s", err, script, out)
		}
	}
	shell("", e2e.Commands(t, page, "tls-certs"))
	use := e2e.Commands(t, page, "tls-use")
	second := slices.Index(use[1:], use[0]) + 1
	nodes := e2e.Commands(t, page, "tls-node")
	if len(nodes) != 2 || second < 2 {
		t.Fatalf("the page has %d nodes, and uses the second from line %d on", len(nodes), second)
	}
	for i, lines := range [][]string{use[:second], use[second:]} {
		args := strings.Fields(strings.ReplaceAll(nodes[i], "certs/", work+"/certs/"))
		s := e2e.StartTLS(t, e2e.Options{Args: args[3:]}) // skip the binary and its address
		shell(s.Addr, lines)
		s.Stop()
	}
}

// TestJoinOverTLS joins a node through a member that serves HTTPS and requires a client
// certificate.
func TestJoinOverTLS(t *testing.T) {
	t.Parallel()
	dir := e2e.NewCA(t)
	e2e.IssueCert(t, dir, "node", "node", "127.0.0.1")
	o := e2e.TLSOptions(dir, "node")
	ca := filepath.Join(dir, "ca.pem")
	o.Args = append(o.Args, "--tls-client-ca-file", ca)
	first := e2e.StartTLS(t, o)
	o.Args = append(o.Args, "--node-id", "2", "--join", first.Addr)
	o.Env = []string{"SCRIBE_CLUSTER_TLS_CA_FILE=" + ca}
	second := e2e.StartTLS(t, o)
	env := []string{"SCRIBE_CA_FILE=" + ca, "SCRIBE_CERT_FILE=" + filepath.Join(dir, "node.pem"), "SCRIBE_KEY_FILE=" + filepath.Join(dir, "node-key.pem")}
	if code, _, errs := e2e.Run(t, env, "scribe", "put", "a", "b", "--endpoint", "https://"+second.Addr); code != 0 {
		t.Errorf("put at the new member: %d, %s", code, errs)
	}
	if code, out, errs := e2e.Run(t, env, "scribe", "status", "--endpoint", "https://"+first.Addr); code != 0 || strings.Count(out, " ok\n") != 2 {
		t.Errorf("status: %d, %s%s", code, out, errs)
	}
}
