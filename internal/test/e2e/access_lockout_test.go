package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

// TestFirstKeyWithCertificateHasSecret checks that the first access key works on a node that takes
// no client certificates.
func TestFirstKeyWithCertificateHasSecret(t *testing.T) {
	t.Parallel()
	s := start(t, options{})
	s.put("pay", "4200")
	k := &keyring{t: t, dir: t.TempDir(), nodes: []*process{s}}
	s.awaitStatus(k.add("alice", "--role", "admin", "--certificate"), 200)
	s.awaitStatus("", 401)
}

// TestClientReturnsGeneratedSecret checks the same for a Go program that supplies no secret.
func TestClientReturnsGeneratedSecret(t *testing.T) {
	t.Parallel()
	s := start(t, options{})
	c, err := client.New([]string{s.url("")}, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	first := client.AccessKey{Name: "alice", Role: "admin", Certificate: true}
	made, err := c.AddKey(t.Context(), client.NewAccessKey{AccessKey: first})
	if err != nil {
		t.Fatal(err)
	}
	s.awaitStatus(made.GeneratedSecret, 404)
}

func TestRecoverAdminKey(t *testing.T) {
	t.Parallel()
	c := newCluster(t, clusterOptions{})
	for _, p := range c.nodes {
		p.start()
	}
	c.awaitReady(c.nodes...)
	member := c.except(c.leader())[0]
	k := &keyring{t: t, dir: t.TempDir(), nodes: processesOf(c.except(member))}
	recoverKey := []string{"key", "recover", member.dir, "--to", k.file("recovered")}
	if _, err := k.scribe(recoverKey...); err == nil || !strings.Contains(err.Error(), "not the data directory of a protected ledger") {
		t.Errorf("recovering a key of an unprotected ledger: %v", err)
	}
	member.put("pay", "4200")
	k = protect(t, processesOf(c.nodes)...)
	member.awaitStatus(k.secret("alice"), 200)

	k.mustRun("key", "recover", member.dir, "--to", k.file("replaced"))
	recoverKey[len(recoverKey)-1] = k.file("recovered")
	name, _, _ := strings.Cut(k.mustRun(recoverKey...), ":")
	if !strings.Contains(k.output.String(), "replaces the key from an earlier run") {
		t.Errorf("the second run does not mention the first: %s", k.output.String())
	}
	recovered, file := k.secret("recovered"), filepath.Join(member.dir, "ADMIN_KEY")
	request, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	restart := func() {
		member.stop()
		member.start()
		eventually(t, func() string {
			if _, err := os.Stat(file); err == nil {
				return file + " still exists"
			}
			return ""
		})
	}
	restart()
	for _, p := range c.nodes {
		p.awaitStatus(recovered, 200)
	}
	if got := statusWithKey(member.process, recovered, "GET", "/v1/admin/keys", ""); got != 200 {
		t.Errorf("listing the access keys with the recovered key: status %d", got)
	}
	if entry := k.mustRun("history", "scribe/audit/keys/"+name, "--json"); !strings.Contains(entry, `"principal":"node:`) {
		t.Errorf("the entry does not name the member: %s", entry)
	}
	k.mustRun("audit")

	k.mustRun("key", "revoke", name)
	if err := os.WriteFile(file, request, 0o600); err != nil {
		t.Fatal(err)
	}
	restart()
	member.awaitStatus(recovered, 401)
	k.checkNoLeaks(nil, processesOf(c.nodes)...)
}

// TestForeignAdminKeyFile checks that a node explains why the key in its file does not work.
func TestForeignAdminKeyFile(t *testing.T) {
	t.Parallel()
	s := start(t, options{})
	protect(t, s)
	s.stop()
	file, secrets := newKeyFile(t)
	s = start(t, options{dir: s.dir, args: []string{"--admin-key-file", file}})
	s.awaitLine("scribe key recover")
	s.awaitStatus(secrets["admin"], 401)
}
