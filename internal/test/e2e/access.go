package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// AwaitStatus waits until a read with the given access key gets the status.
func (s *Process) AwaitStatus(key string, want int) {
	s.T.Helper()
	Eventually(s.T, func() string {
		if got := StatusWithKey(s, key, "GET", "/v1/kv/pay", ""); got != want {
			return fmt.Sprintf("a read has status %d, want %d", got, want)
		}
		return ""
	})
}

// A Keyring creates access keys with the CLI and remembers their secrets.
type Keyring struct {
	T       *testing.T
	Dir     string
	Nodes   []*Process
	Secrets []string
	Output  strings.Builder // output of all commands, which write new secrets only to files
}

// Protect creates the first access key through nodes[0] and makes the harness use it for all nodes.
func Protect(t *testing.T, nodes ...*Process) *Keyring {
	t.Helper()
	k := &Keyring{T: t, Dir: t.TempDir(), Nodes: nodes}
	k.Use(k.Add("alice", "--role", "admin"))
	return k
}

// ProcessesOf returns the process handles of nodes, which stay valid across restarts.
func ProcessesOf(nodes []*Peer) (out []*Process) {
	for _, p := range nodes {
		out = append(out, p.Process)
	}
	return out
}

// Use makes the harness send secret with requests to all nodes.
func (k *Keyring) Use(secret string) {
	for _, s := range k.Nodes {
		s.Key.Store(&secret)
	}
}

func (k *Keyring) File(name string) string { return filepath.Join(k.Dir, name+".key") }

// Scribe runs a CLI command against the first node, as alice once her key exists.
func (k *Keyring) Scribe(args ...string) (out string, err error) {
	k.T.Helper()
	env := []string{"SCRIBE_ENDPOINT=" + k.Nodes[0].URL("")}
	if _, err := os.Stat(k.File("alice")); err == nil {
		env = append(env, "SCRIBE_KEY_FROM="+k.File("alice"))
	}
	code, out, errs := Run(k.T, env, "scribe", args...)
	k.Output.WriteString(out + errs)
	if code != 0 {
		return out, fmt.Errorf("scribe %v: exit status %d, %s", args, code, errs)
	}
	return out, nil
}

func (k *Keyring) MustRun(args ...string) string {
	k.T.Helper()
	out, err := k.Scribe(args...)
	if err != nil {
		k.T.Fatal(err)
	}
	return out
}

// Add creates an access key and returns its secret.
func (k *Keyring) Add(name string, args ...string) string {
	k.T.Helper()
	k.MustRun(append([]string{"key", "add", name, "--to", k.File(name)}, args...)...)
	return k.Secret(name)
}

func (k *Keyring) Secret(name string) string {
	k.T.Helper()
	b, err := os.ReadFile(k.File(name))
	if err != nil {
		k.T.Fatal(err)
	}
	secret := strings.TrimSpace(string(b))
	if !slices.Contains(k.Secrets, secret) {
		k.Secrets = append(k.Secrets, secret)
	}
	return secret
}

// StatusWithKey sends a request with the given access key, or none if key is empty, and returns the
// status.
func StatusWithKey(s *Process, key, method, path, body string) (status int) {
	s.T.Helper()
	req, err := http.NewRequest(method, s.URL(path), strings.NewReader(body))
	if err != nil {
		s.T.Fatal(err)
	}
	if key != "" {
		req.Header.Set("Authorization", "Bearer "+key)
	}
	resp, err := QuickClient.Do(req)
	if err != nil {
		return 0 // unreachable or timed out
	}
	resp.Body.Close()
	return resp.StatusCode
}

// AskWithKey returns the status of a request, and the body unless it is a watch. The body of a POST
// is invalid, so that the request changes as little as possible.
func (s *Process) AskWithKey(secret, method, path string) (status int, body string) {
	req, err := http.NewRequest(method, s.URL(path), strings.NewReader(map[string]string{"POST": "?"}[method]))
	if err != nil {
		s.T.Fatal(err)
	}
	if secret != "" {
		req.Header.Set("Authorization", "Bearer "+secret)
	}
	req.Close = true
	resp, err := PlainClient().Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	if resp.Header.Get("Content-Type") == "text/event-stream" {
		return resp.StatusCode, ""
	}
	text, _ := io.ReadAll(resp.Body) // a truncated body fails the caller's check
	return resp.StatusCode, string(text)
}

func (s *Process) AwaitRejection(secret, path, why string) {
	s.T.Helper()
	Eventually(s.T, func() string {
		if status, body := s.AskWithKey(secret, "GET", path); status != 503 || !strings.Contains(body, why) {
			return fmt.Sprintf("%s: %d %s", path, status, body)
		}
		return ""
	})
}
