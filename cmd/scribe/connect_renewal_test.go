package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

// newTestConnector returns a connector whose only settings are the login l.
func newTestConnector(t *testing.T, l savedLogin) *connector {
	env := &environment{stderr: io.Discard, fs: vfs.NewOS(), getenv: func(string) string { return "" }}
	cn := &connector{env: env, contexts: &contextStore{env: env, loginFile: filepath.Join(t.TempDir(), "login.json")}}
	testkit.NoError(t, cn.contexts.writeLogin(l, cn.contexts.loginFile))
	return cn
}

// issueClient issues a certificate for one hour from at, by the CA in dir.
func issueClient(t *testing.T, dir, name string, at time.Time) certs.Bundle {
	_, _ = certs.NewAuthority(dir, "test", 240*time.Hour, time.Now().Add(-48*time.Hour), false) // may exist
	ca, err := certs.OpenAuthority(dir, time.Now())
	testkit.NoError(t, err)
	_, err = ca.Issue(certs.Client, name, nil, time.Hour, at, true)
	testkit.NoError(t, err)
	b, err := certs.ReadBundle(certs.Files{CA: dir + "/ca.pem", Cert: dir + "/" + name + ".pem", Key: dir + "/" + name + "-key.pem"})
	testkit.NoError(t, err)
	return b
}

func TestExpiredLogin(t *testing.T) {
	dir := t.TempDir()
	old, fresh := issueClient(t, dir, "app", time.Now().Add(-24*time.Hour)), issueClient(t, dir, "fresh", time.Now())
	l := savedLogin{Endpoints: []string{"https://127.0.0.1:1"}, CA: old.CA, Cert: old.Cert, CertKey: old.Key,
		CertFile: old.Names.Cert, CertKeyFile: old.Names.Key}
	expect := func(flags certs.Files, want string) {
		t.Helper()
		cn := newTestConnector(t, l)
		cn.tls = flags
		r, err := cn.resolveTarget()
		testkit.NoError(t, err)
		o, err := r.clientOptions(client.Options{})
		if err != nil && !strings.HasSuffix(err.Error(), want) ||
			err == nil && (o.TLS.Certificates[0].Leaf.Subject.CommonName != want || o.TLS.RootCAs == nil) {
			t.Errorf("%+v: got %v, want %q", flags, err, want)
		}
	}
	expect(certs.Files{}, "run scribe login again")
	expect(certs.Files{Cert: fresh.Names.Cert, Key: fresh.Names.Key}, "fresh")
	issueClient(t, dir, "app", time.Now())
	expect(certs.Files{}, "app")
	l.CA, l.CertKey = "corrupt", fresh.Key
	expect(certs.Files{CA: fresh.Names.CA, Cert: fresh.Names.Cert}, "fresh")
}

func TestEndpointOverridesUnreadableLogin(t *testing.T) {
	_, c := newProtectedServer(t)
	url, key := c.env[endpointEnv], strings.TrimSpace(c.mustRun("key", "add", "alice", "--role", "admin"))
	c.stdin = "\ufeff" + key + "\r\n"
	c.mustRun("login", "--access-key-file", "-")
	c.mustRun("key", "list")
	testkit.NoError(t, os.WriteFile(c.login, []byte("{"), 0o600))
	c.env[keyEnv] = key
	c.mustRun("key", "list")
	c.env[contextEnv] = "missing"
	c.mustRun("key", "list", "--endpoint", url)
	if code, _, errs := c.run("key", "list"); code == exitOK || !strings.Contains(errs, "does not exist") {
		t.Errorf("a missing context that no flag overrides: %d, %s", code, errs)
	}
}

// A running command follows its files and its login, but not a login for other endpoints.
func TestCommandsFollowCredentials(t *testing.T) {
	dir := t.TempDir()
	app, next := issueClient(t, dir, "app", time.Now()), issueClient(t, dir, "next", time.Now())
	l := savedLogin{Endpoints: []string{"https://127.0.0.1:1"}, Key: client.DrawSecret(), Cert: app.Cert, CertKey: app.Key}
	follow := func(cn *connector) func(key, name string) {
		r, err := cn.resolveTarget()
		testkit.NoError(t, err)
		source, err := r.followCredentials(true, nil)
		testkit.NoError(t, err)
		return func(key, name string) {
			t.Helper()
			if got := source.TLS(true).Certificates[0].Leaf.Subject.CommonName; got != name || source.Key(true) != key {
				t.Errorf("the certificate is %s, want %s, or the access key is wrong", got, name)
			}
		}
	}
	cn := newTestConnector(t, l)
	expect := follow(cn)
	l.Key, l.Cert, l.CertKey = client.DrawSecret(), next.Cert, next.Key
	testkit.NoError(t, cn.contexts.writeLogin(l, cn.contexts.loginFile))
	expect(l.Key, "next")
	testkit.NoError(t, cn.contexts.writeLogin(savedLogin{Endpoints: []string{"https://127.0.0.1:2"}, Key: client.DrawSecret(), Cert: app.Cert,
		CertKey: app.Key}, cn.contexts.loginFile))
	expect(l.Key, "next")

	cn = newTestConnector(t, l)
	first, second := client.DrawSecret(), client.DrawSecret()
	cn.tls, cn.keyFrom = app.Names, textFile(t, first)
	expect = follow(cn)
	testkit.NoError(t, os.WriteFile(cn.keyFrom, []byte(second[:20]), 0o600))
	testkit.NoError(t, os.Rename(next.Names.Cert, app.Names.Cert))
	expect(first, "app")
	testkit.NoError(t, os.WriteFile(cn.keyFrom, []byte(second), 0o600))
	testkit.NoError(t, os.Rename(next.Names.Key, app.Names.Key))
	expect(second, "next")
}

func TestRotationUpdatesLogin(t *testing.T) {
	_, c := newProtectedServer(t)
	file := filepath.Join(t.TempDir(), "alice.key")
	c.mustRun("key", "add", "alice", "--role", "admin", "--to", file)
	c.mustRun("context", "add", "prod", "--access-key-file", file)
	c.mustRun("context", "add", "other", "--access-key-file", file)
	delete(c.env, endpointEnv)
	c.mustRun("context", "use", "prod")
	c.mustRun("key", "add", "orders", "--role", "writer")
	for _, name := range []string{"alice", "orders"} { // the second must not displace the admin key
		c.mustRun("key", "rotate", name, "--overlap", "0s", "--to", file)
		c.mustRun("key", "list")
		c.mustRun("key", "list", "--context", "prod")
		c.mustRun("key", "list", "--context", "other")
	}
	key, err := client.ReadKey(file)
	testkit.NoError(t, err)
	if l, err := readLoginFile(c.login, ""); err != nil || l.Key == key {
		t.Errorf("the login has the writer's key: %v", err)
	}
}
