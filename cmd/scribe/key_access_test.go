package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/vfs"
)

// protectedServer requires access keys, using package access. Its first access key must have the
// admin role.
type protectedServer struct {
	t             *testing.T
	table         *access.Table
	seq           uint64
	asked         int
	rejection     string // if set, every change fails with 409 and this detail
	dropResponses bool   // apply changes, but drop their responses
}

func (g *protectedServer) apply(c access.Change, err error) error {
	if err != nil {
		return err
	}
	g.seq++
	g.table = g.table.With(c.Prefix, g.seq, c.Key, c.Value)
	return nil
}

func (g *protectedServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.asked++
	problem := func(status int, code, detail string) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"code":%q,"detail":%q}`, code, detail)
	}
	if g.table != nil {
		secret, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
		if _, err := g.table.Authenticate(secret, time.Now()); err != nil {
			problem(http.StatusUnauthorized, "unauthenticated", err.Error())
			return
		}
	}
	var k struct {
		access.Key
		Hash    access.Hash `json:"secret_sha256"`
		Prefix  string      `json:"reserved_prefix"`
		Overlap string      `json:"overlap"`
	}
	_ = json.NewDecoder(r.Body).Decode(&k)
	name, rotate := strings.CutSuffix(strings.TrimPrefix(r.URL.Path, "/v1/admin/keys/"), "/rotate")
	var err error
	response := any(struct{}{})
	switch {
	case g.rejection != "":
		problem(http.StatusConflict, "access_key_conflict", g.rejection)
		return
	case r.URL.Path == "/":
	case r.Method == http.MethodGet:
		keys := []map[string]any{}
		for _, k := range g.table.Keys() {
			keys = append(keys, map[string]any{"name": k.Name, "role": k.Role, "prefixes": k.Prefixes, "certificate": k.Certificate})
		}
		response = map[string]any{"keys": keys}
	case rotate:
		wait, _ := time.ParseDuration(k.Overlap)
		err = g.apply(g.table.Rotate(name, k.Hash, time.Now().Add(wait), time.Now()))
		role := access.Writer
		for _, k := range g.table.Keys() {
			if k.Name == name {
				role = k.Role
			}
		}
		response = map[string]any{"name": name, "role": role, "previous_expires": time.Now().Add(wait)}
	case r.Method == http.MethodPost:
		if k.Hash != (access.Hash{}) {
			k.Secrets = []access.Secret{{SHA256: k.Hash}}
		}
		err = g.apply(g.table.Add(k.Key, k.Prefix, time.Now()))
		response = map[string]any{"name": k.Name, "role": k.Role, "prefixes": k.Prefixes, "expires": k.Expires}
	default:
		err = g.apply(g.table.Revoke(name))
		response = map[string]any{"name": name}
	}
	if err != nil {
		problem(http.StatusConflict, "access_key_conflict", err.Error())
		return
	}
	if g.dropResponses && r.Method != http.MethodGet {
		panic(http.ErrAbortHandler)
	}
	_ = json.NewEncoder(w).Encode(response)
}

func newProtectedServer(t *testing.T) (*protectedServer, *testCLI) {
	g := &protectedServer{t: t}
	server := httptest.NewServer(g)
	t.Cleanup(server.Close)
	return g, &testCLI{t: t, env: map[string]string{endpointEnv: server.URL}, fs: vfs.NewOS(),
		login: filepath.Join(t.TempDir(), "config", "scribe", "login.json")}
}

// TestKeys covers the lifecycle of access keys: each secret is printed once, and is valid for as
// long as it should be.
func TestKeys(t *testing.T) {
	g, c := newProtectedServer(t)
	if out := c.mustRun("key", "list"); !strings.Contains(out, "open to everyone") {
		t.Errorf("%q", out)
	}
	admin := filepath.Join(t.TempDir(), "alice.key")
	if out := c.mustRun("key", "add", "alice", "--role", "admin", "--to", admin); strings.Contains(out, "scribe_") || !strings.Contains(out, admin) {
		t.Errorf("%q", out)
	}
	if info, err := os.Stat(admin); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	if code, _, errs := c.run("key", "list"); code != exitFailure || !strings.Contains(errs, "--access-key-file") {
		t.Errorf("without a key: %d, %s", code, errs)
	}
	c.env[keyFromEnv] = admin
	orders := c.mustRun("key", "add", "orders", "--role", "writer", "--prefix", "orders/", "--expires", "90d")
	if _, err := access.HashSecret(orders); err != nil || strings.Count(orders, "\n") != 1 {
		t.Errorf("printed %q: %v", orders, err)
	}
	ends := g.table.Keys()[1].Expires
	if left := time.Until(ends); left > 90*day || left < 90*day-time.Hour {
		t.Errorf("expires %v", ends)
	}
	if out := c.mustRun("key", "list"); !strings.Contains(out, "orders  writer  orders/") || strings.Contains(out, "scribe_") {
		t.Errorf("%s", out)
	}
	c.terminal = true
	next := c.mustRun("key", "rotate", "orders", "--overlap", "1h")
	if !strings.Contains(next, "the one before ends 20") || !strings.Contains(next, "\nscribe_") {
		t.Errorf("%q", next)
	}
	c.terminal = false
	for _, secret := range []string{orders, next[strings.Index(next, "\nscribe_"):]} {
		if _, err := g.table.Authenticate(secret, time.Now()); err != nil {
			t.Errorf("after a rotation: %v", err)
		}
	}
	c.mustRun("key", "rotate", "alice", "--overlap", "0s", "--to", admin)
	c.mustRun("key", "add", "reports", "--role", "reader", "--certificate")
	if out := c.mustRun("key", "revoke", "orders", "--json"); out != `{"revoked":"orders"}`+"\n" {
		t.Errorf("%q", out)
	}
	if keys := g.table.Keys(); len(keys) != 2 || !keys[1].Certificate || len(keys[1].Secrets) > 0 {
		t.Errorf("%+v", keys)
	}
	if _, err := g.table.Authenticate(orders, time.Now()); err == nil {
		t.Error("a revoked access key is still accepted")
	}
}

// TestNewKey checks that an admin key file is generated without a server.
func TestNewKey(t *testing.T) {
	file := filepath.Join(t.TempDir(), "admin.key")
	c := &testCLI{t: t, fs: vfs.NewOS()}
	if out := c.mustRun("key", "new", file); strings.Contains(out, "scribe_") {
		t.Errorf("%q", out)
	}
	if key, err := client.ReadKey(file); err != nil || !strings.HasPrefix(key, "scribe_") {
		t.Errorf("%v", err)
	}
}

// TestKeyErrors checks that each error is one line and leaves no file behind.
func TestKeyErrors(t *testing.T) {
	g, c := newProtectedServer(t)
	dir := t.TempDir()
	taken, loose := filepath.Join(dir, "taken"), filepath.Join(dir, "loose")
	for _, name := range []string{taken, loose} {
		if err := os.WriteFile(name, []byte("scribe_something"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chmod(loose, 0o644); err != nil {
		t.Fatal(err)
	}
	g.rejection = "an access key with this name already exists"
	for _, tc := range []struct {
		args    string
		code    int
		wantErr string
	}{
		{"add x", exitUsage, "--role"},
		{"add x --role writer --expires soon", exitUsage, "2027-01-31"},
		{"add x --role writer --expires -3h", exitUsage, "90d"},
		{"add x --role writer --to " + taken, exitFailure, "already exists"},
		{"add x --role writer --to " + dir + "/none/x", exitFailure, "cannot save the key"},
		{"add x --role writer --to " + dir + "/new", exitFailure, g.rejection},
		{"rotate x --overlap 1w", exitUsage, "--overlap"},
		{"revoke", exitUsage, "arg"},
		{"new " + taken, exitFailure, "already exists"},
		{"list --access-key-file " + loose, exitFailure, "chmod 600"},
		{"list --access-key-file " + dir + "/none", exitFailure, "does not exist"},
		{"list --access-key-file -", exitFailure, "standard input"},
		{"list --key-file " + taken, exitUsage, "--access-key-file"},
		{"list --cert-key-file " + taken, exitUsage, "--access-key-file"},
	} {
		code, out, errs := c.run(append([]string{"key"}, strings.Fields(tc.args)...)...)
		if code != tc.code || out != "" || !strings.Contains(errs, tc.wantErr) || strings.Contains(errs, "something") {
			t.Errorf("%s: exit status %d, %q, %s", tc.args, code, out, errs)
		}
	}
	c.env[keyEnv] = taken
	if code, _, errs := c.run("key", "list"); code != exitUsage || !strings.Contains(errs, keyFromEnv) || strings.Contains(errs, taken) {
		t.Errorf("a file name given as the access key: exit status %d, %s", code, errs)
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != 2 {
		t.Errorf("leftover files: %v, %v", files, err)
	}
}

// TestKeyInClear checks that a client that would send an access key to another machine over plain
// HTTP is created only with --key-in-clear. The test sends nothing in either case.
func TestKeyInClear(t *testing.T) {
	for _, asked := range []bool{false, true} {
		env := &environment{getenv: func(name string) string { return map[string]string{keyEnv: client.DrawSecret()}[name] }}
		conn := &connector{env: env, contexts: &contextStore{env: env}, endpoint: "http://ledger.example.com", keyInClear: asked}
		_, err := conn.newClient(client.Options{})
		if asked != (err == nil) || err != nil && !strings.Contains(err.Error(), "--key-in-clear") {
			t.Errorf("--key-in-clear=%v: %v", asked, err)
		}
	}
}

// TestLostResponse checks that the user keeps the first access key if the response is lost, even
// after retrying, since that key protects the ledger.
func TestLostResponse(t *testing.T) {
	for _, file := range []string{"", filepath.Join(t.TempDir(), "alice.key")} {
		g, c := newProtectedServer(t)
		g.dropResponses = true
		args := []string{"key", "add", "alice", "--role", "admin"}
		if file != "" {
			args = append(args, "--to", file)
		}
		code, secret, errs := c.run(args...)
		if file != "" {
			if again, _, wantErr := c.run(args...); again != exitFailure || !strings.Contains(wantErr, "earlier attempt") {
				t.Errorf("retry: exit status %d, %s", again, wantErr)
			}
			b, err := os.ReadFile(file + ".new")
			if err != nil {
				t.Fatal(err)
			}
			secret = string(b)
		}
		if _, err := g.table.Authenticate(secret, time.Now()); err != nil || code != exitFailure || !strings.Contains(errs, "may or may not") {
			t.Errorf("exit status %d, %s; the key: %v", code, errs, err)
		}
	}
}

// TestKeyThatCannotBePrinted checks that the secret is written to a file, because the ledger has
// accepted it.
func TestKeyThatCannotBePrinted(t *testing.T) {
	g, c := newProtectedServer(t)
	t.Chdir(t.TempDir())
	c.full = true
	code, _, errs := c.run("key", "add", "alice", "--role", "admin")
	secret, err := client.ReadKey("alice.key")
	if err != nil || code != exitFailure || !strings.Contains(errs, "the access key was written to alice.key") {
		t.Fatalf("exit status %d, %s: %v", code, errs, err)
	}
	if _, err := g.table.Authenticate(secret, time.Now()); err != nil {
		t.Error(err)
	}
}
