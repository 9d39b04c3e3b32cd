package security

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestFirstKeyWithCertificateHasSecret checks that the first access key works on a node that takes
// no client certificates.
func TestFirstKeyWithCertificateHasSecret(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{})
	s.Put("pay", "4200")
	k := &e2e.Keyring{T: t, Dir: t.TempDir(), Nodes: []*e2e.Process{s}}
	s.AwaitStatus(k.Add("alice", "--role", "admin", "--certificate"), 200)
	s.AwaitStatus("", 401)
}

// TestClientReturnsGeneratedSecret checks the same for a Go program that supplies no secret.
func TestClientReturnsGeneratedSecret(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{})
	c, err := client.New([]string{s.URL("")}, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	first := client.AccessKey{Name: "alice", Role: "admin", Certificate: true}
	made, err := c.AddKey(t.Context(), client.NewAccessKey{AccessKey: first})
	if err != nil {
		t.Fatal(err)
	}
	s.AwaitStatus(made.GeneratedSecret, 404)
}

func TestRecoverAdminKey(t *testing.T) {
	t.Parallel()
	c := e2e.NewCluster(t, e2e.ClusterOptions{})
	for _, p := range c.Nodes {
		p.Start()
	}
	c.AwaitReady(c.Nodes...)
	member := c.Except(c.Leader())[0]
	k := &e2e.Keyring{T: t, Dir: t.TempDir(), Nodes: e2e.ProcessesOf(c.Except(member))}
	recoverKey := []string{"key", "recover", member.Dir, "--to", k.File("recovered")}
	if _, err := k.Scribe(recoverKey...); err == nil || !strings.Contains(err.Error(), "not the data directory of a protected ledger") {
		t.Errorf("recovering a key of an unprotected ledger: %v", err)
	}
	member.Put("pay", "4200")
	k = e2e.Protect(t, e2e.ProcessesOf(c.Nodes)...)
	member.AwaitStatus(k.Secret("alice"), 200)

	k.MustRun("key", "recover", member.Dir, "--to", k.File("replaced"))
	recoverKey[len(recoverKey)-1] = k.File("recovered")
	name, _, _ := strings.Cut(k.MustRun(recoverKey...), ":")
	if !strings.Contains(k.Output.String(), "replaces the key from an earlier run") {
		t.Errorf("the second run does not mention the first: %s", k.Output.String())
	}
	recovered, file := k.Secret("recovered"), filepath.Join(member.Dir, "ADMIN_KEY")
	request, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	restart := func() {
		member.Stop()
		member.Start()
		e2e.Eventually(t, func() string {
			if _, err := os.Stat(file); err == nil {
				return file + " still exists"
			}
			return ""
		})
	}
	restart()
	for _, p := range c.Nodes {
		p.AwaitStatus(recovered, 200)
	}
	if got := e2e.StatusWithKey(member.Process, recovered, "GET", "/v1/admin/keys", ""); got != 200 {
		t.Errorf("listing the access keys with the recovered key: status %d", got)
	}
	if entry := k.MustRun("history", "scribe/audit/keys/"+name, "--json"); !strings.Contains(entry, `"principal":"node:`) {
		t.Errorf("the entry does not name the member: %s", entry)
	}
	k.MustRun("audit")

	k.MustRun("key", "revoke", name)
	if err := os.WriteFile(file, request, 0o600); err != nil {
		t.Fatal(err)
	}
	restart()
	member.AwaitStatus(recovered, 401)
	checkNoLeaks(k, nil, e2e.ProcessesOf(c.Nodes)...)
}

// TestForeignAdminKeyFile checks that a node explains why the key in its file does not work.
func TestForeignAdminKeyFile(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{})
	e2e.Protect(t, s)
	s.Stop()
	file, secrets := newKeyFile(t)
	s = e2e.Start(t, e2e.Options{Dir: s.Dir, Args: []string{"--admin-key-file", file}})
	s.AwaitLine("scribe key recover")
	s.AwaitStatus(secrets["admin"], 401)
}
