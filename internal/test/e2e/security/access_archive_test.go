package security

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// blockStore makes a directory store unusable until restore is called.
func blockStore(t *testing.T, dir string) (restore func()) {
	t.Helper()
	if err := errors.Join(os.Rename(dir, dir+".away"), os.WriteFile(dir, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := errors.Join(os.Remove(dir), os.Rename(dir+".away", dir)); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRevocationsReachTheArchive checks that each way of withdrawing access is published without a
// request, although the policy would wait for a day.
func TestRevocationsReachTheArchive(t *testing.T) {
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	env := []string{"SCRIBE_TIER_DIR=" + store, "SCRIBE_TIER_POLICY_MIN_AGE=24h", "SCRIBE_TIER_POLICY_INTERVAL=1h"}
	c := e2e.NewCluster(t, e2e.ClusterOptions{Env: env})
	for _, p := range c.Nodes {
		p.Start()
	}
	c.AwaitReady(c.Nodes...)
	first := c.Nodes[0]
	first.Put("pay", "4200")
	first.Seal()
	first.Publish()
	reader := e2e.Start(t, e2e.Options{Args: []string{"--read-only", "--bucket", store}, Env: []string{"SCRIBE_ARCHIVE_REFRESH=30ms"}})
	reader.AwaitStatus("", 200)

	k := e2e.Protect(t, e2e.ProcessesOf(c.Nodes)...)
	reader.AwaitStatus("", 401)

	revoked, rotated := k.Add("revoked", "--role", "admin"), k.Add("rotated", "--role", "reader")
	first.Seal()
	first.Publish()
	reader.AwaitStatus(revoked, 200)
	k.MustRun("key", "revoke", "revoked")
	reader.AwaitStatus(revoked, 401)

	// A failed publication is retried.
	outage := k.Add("outage", "--role", "reader")
	first.Seal()
	first.Publish()
	reader.AwaitStatus(outage, 200)
	restore := blockStore(t, store)
	k.MustRun("key", "revoke", "outage")
	c.Leader().AwaitLine("upload failed")
	restore()
	reader.AwaitStatus(outage, 401)

	// The leader that accepts this rotation does not live to publish it, and its successor has led
	// before.
	reader.AwaitStatus(rotated, 200)
	for _, p := range c.Nodes {
		k.MustRun("transfer", fmt.Sprint(p.ID))
		p.Publish()
	}
	leader := c.Leader()
	restore = blockStore(t, store)
	k.MustRun("key", "rotate", "rotated", "--overlap", "0s", "--to", k.File("rotated"))
	leader.Kill()
	restore()
	reader.AwaitStatus(rotated, 401)

	for _, p := range c.Except(leader) {
		p.Kill()
	}
	restored := e2e.Start(t, e2e.Options{Args: []string{"--restore-from", store}})
	k.MustRun("disaster", "done", "access", "--endpoint", restored.Addr)
	restored.AwaitStatus(k.Secret("rotated"), 200)
	for _, old := range []string{revoked, rotated, ""} {
		restored.AwaitStatus(old, 401)
	}
}

// TestNewAccessKeyCausesNoSeal checks that only a withdrawal of access overrides the tier policy.
func TestNewAccessKeyCausesNoSeal(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_TIER_POLICY_MIN_AGE=24h"}})
	k := e2e.Protect(t, s)
	s.Seal()
	published := s.Publish()
	k.Add("reports", "--role", "reader")
	s.Put("pay", "4200")
	if now := s.Publish(); now != published {
		t.Errorf("the archive grew from %d to %d entries", published, now)
	}
}
