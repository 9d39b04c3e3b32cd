package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// awaitStatus waits until a read with the given access key gets the status.
func (s *process) awaitStatus(key string, want int) {
	s.t.Helper()
	eventually(s.t, func() string {
		if got := statusWithKey(s, key, "GET", "/v1/kv/pay", ""); got != want {
			return fmt.Sprintf("a read has status %d, want %d", got, want)
		}
		return ""
	})
}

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
	c := newCluster(t, clusterOptions{env: env})
	for _, p := range c.nodes {
		p.start()
	}
	c.awaitReady(c.nodes...)
	first := c.nodes[0]
	first.put("pay", "4200")
	first.seal()
	first.publish()
	reader := start(t, options{args: []string{"--read-only", "--bucket", store}, env: []string{"SCRIBE_ARCHIVE_REFRESH=30ms"}})
	reader.awaitStatus("", 200)

	k := protect(t, processesOf(c.nodes)...)
	reader.awaitStatus("", 401)

	revoked, rotated := k.add("revoked", "--role", "admin"), k.add("rotated", "--role", "reader")
	first.seal()
	first.publish()
	reader.awaitStatus(revoked, 200)
	k.mustRun("key", "revoke", "revoked")
	reader.awaitStatus(revoked, 401)

	// A failed publication is retried.
	outage := k.add("outage", "--role", "reader")
	first.seal()
	first.publish()
	reader.awaitStatus(outage, 200)
	restore := blockStore(t, store)
	k.mustRun("key", "revoke", "outage")
	c.leader().awaitLine("upload failed")
	restore()
	reader.awaitStatus(outage, 401)

	// The leader that accepts this rotation does not live to publish it, and its successor has led
	// before.
	reader.awaitStatus(rotated, 200)
	for _, p := range c.nodes {
		k.mustRun("transfer", fmt.Sprint(p.id))
		p.publish()
	}
	leader := c.leader()
	restore = blockStore(t, store)
	k.mustRun("key", "rotate", "rotated", "--overlap", "0s", "--to", k.file("rotated"))
	leader.kill()
	restore()
	reader.awaitStatus(rotated, 401)

	for _, p := range c.except(leader) {
		p.kill()
	}
	restored := start(t, options{args: []string{"--restore-from", store}})
	restored.awaitStatus(k.secret("rotated"), 200)
	for _, old := range []string{revoked, rotated, ""} {
		restored.awaitStatus(old, 401)
	}
}

// TestNewAccessKeyCausesNoSeal checks that only a withdrawal of access overrides the tier policy.
func TestNewAccessKeyCausesNoSeal(t *testing.T) {
	t.Parallel()
	s := start(t, options{env: []string{"SCRIBE_TIER_POLICY_MIN_AGE=24h"}})
	k := protect(t, s)
	s.seal()
	published := s.publish()
	k.add("reports", "--role", "reader")
	s.put("pay", "4200")
	if now := s.publish(); now != published {
		t.Errorf("the archive grew from %d to %d entries", published, now)
	}
}
