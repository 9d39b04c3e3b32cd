package main

import (
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestLogin checks that later commands use the saved login, that flags and variables override it,
// and that it is never sent to another ledger.
func TestLogin(t *testing.T) {
	g, c := newProtectedServer(t)
	url := c.env[endpointEnv]
	secret := strings.TrimSpace(c.mustRun("key", "add", "alice", "--role", "admin"))
	delete(c.env, endpointEnv)
	if code, _, errs := c.run("login", url); code != exitFailure || !strings.Contains(errs, "unauthenticated") {
		t.Errorf("without a key: %d, %s", code, errs)
	}
	if _, err := os.Stat(c.login); err == nil {
		t.Error("a failed login was saved")
	}
	c.stdin = secret + "\n"
	if out := c.mustRun("login", url+"/", "--access-key-file", "-"); strings.Contains(out, secret) || !strings.Contains(out, c.login) {
		t.Errorf("%q", out)
	}
	if info, err := os.Stat(c.login); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	c.stdin = ""
	c.mustRun("key", "list")
	c.mustRun("key", "list", "--endpoint", url)
	c.env[keyEnv] = "scribe_another"
	if code, _, _ := c.run("key", "list"); code != exitFailure {
		t.Error("the environment variable does not override the login")
	}
	delete(c.env, keyEnv)

	other := &protectedServer{t: t, table: g.table}
	server := httptest.NewServer(other)
	defer server.Close()
	if code, _, errs := c.run("key", "list", "--endpoint", server.URL); code != exitFailure || !strings.Contains(errs, "unauthenticated") || other.asked != 1 {
		t.Errorf("the access key was sent to another ledger: %d, %s", code, errs)
	}

	if err := os.Chmod(c.login, 0o640); err != nil {
		t.Fatal(err)
	}
	if code, _, errs := c.run("key", "list"); code != exitFailure || !strings.Contains(errs, "accessible to other users") {
		t.Errorf("a login that others can read: %d, %s", code, errs)
	}
	if err := os.WriteFile(c.login, []byte(`{"key": "`+secret+`",`), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(c.login, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, errs := c.run("key", "list"); code != exitFailure || !strings.Contains(errs, "is corrupt") || strings.Contains(errs, secret) {
		t.Errorf("corrupt login: %d, %s", code, errs)
	}
	c.mustRun("logout")
	c.mustRun("logout")
	if files, err := os.ReadDir(filepath.Dir(c.login)); err != nil || len(files) > 0 {
		t.Errorf("leftover files: %v, %v", files, err)
	}
}

// A login to staging must not silently leave the later commands aimed at production.
func TestLoginReportsOverridingVariables(t *testing.T) {
	g, c := newProtectedServer(t)
	production := c.env[endpointEnv]
	c.env[keyEnv] = strings.TrimSpace(c.mustRun("key", "add", "alice", "--role", "admin"))
	staging := httptest.NewServer(&protectedServer{t: t, table: g.table})
	defer staging.Close()
	c.warns = true
	for _, tc := range []struct{ args, want string }{
		{"login", ""},
		{"login " + production + "/", ""},
		{"context add staging " + staging.URL, ""},
		{"login " + staging.URL, "scribe: SCRIBE_ENDPOINT is set and overrides the login; unset it\n"},
		{"context use staging", "scribe: SCRIBE_ENDPOINT is set and overrides the context in use; unset it\n"},
	} {
		if code, _, stderr := c.run(strings.Fields(tc.args)...); code != exitOK || stderr != tc.want {
			t.Errorf("%s: exit %d, %q; want success and %q", tc.args, code, stderr, tc.want)
		}
	}
}

// TestLoginPrompts checks that login prompts for a missing access key on a terminal.
func TestLoginPrompts(t *testing.T) {
	_, c := newProtectedServer(t)
	secret := strings.TrimSpace(c.mustRun("key", "add", "alice", "--role", "admin"))
	c.terminal, c.typed = true, secret
	if out := c.mustRun("login"); strings.Contains(out, secret) || !strings.Contains(out, "Access key (leave empty") {
		t.Errorf("%q", out)
	}
	c.mustRun("key", "list")
}
