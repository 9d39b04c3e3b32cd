package cli

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestTreesInACluster checks that proofs of recent writes create no segment on any member, before
// and after the loss of the leader, and that the ledger passes every check afterwards.
func TestTreesInACluster(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	leader := c.Leader()
	key := leader.VerifierKey()
	follower := c.Except(leader)[0]
	follower.WriteAndProve(key, "a/", 9)
	if log := follower.Log.String(); strings.Contains(log, "has not recorded its last segment") {
		t.Errorf("the follower did not wait for its own trees:\n%s", log)
	}
	leader.WriteAndProve(key, "b/", 9)
	follower.Kill()
	leader.WriteAndProve(key, "c/", 3)
	follower.Start()
	c.AwaitReady(follower)
	follower.WriteAndProve(key, "d/", 3)
	leader.Kill()
	leader.Start()
	c.AwaitReady(leader)
	c.Leader()
	leader.WriteAndProve(key, "e/", 3)
	c.AwaitAgreement()
	for _, p := range c.RunningNodes() {
		if got := p.Segments(); len(got) > 0 {
			t.Fatalf("proofs created the segments %+v on node %d", got, p.ID)
		}
	}

	for _, prefix := range []string{"f/", "g/"} {
		follower.Seal()
		follower.WriteAndProve(key, prefix, 5)
	}
	follower.Do("POST", "/v1/admin/compact?full=1", nil).WantStatus(200)
	follower.WriteAndProve(key, "h/", 5)
	follower.Seal()
	follower.Stop()
	for _, args := range [][]string{{"fsck", follower.Dir}, {"audit", "--verifier-key", key, "--data-dir", follower.Dir}} {
		if code, out, stderr := e2e.Run(t, nil, "scribe", args...); code != 0 {
			t.Errorf("%q: exit %d, %s%s", args, code, out, stderr)
		}
	}
}

// TestTreesInABackup checks that a backup contains entries that were only in trees, and that the
// backup and a ledger restored from it pass every check.
func TestTreesInABackup(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{})
	key := s.VerifierKey()
	s.WriteAndProve(key, "a/", 9)
	s.Seal()
	s.WriteAndProve(key, "b/", 9)
	place, dir := e2e.TestBucket{URL: t.TempDir()}, t.TempDir()
	place.Restore(t, dir, place.RunJSON(t, "backup", place.URL, "--endpoint", s.URL("")))
	place.WantExit(t, 0, "", "audit", "--verifier-key", key, "--endpoint", s.URL(""))
	place.WantExit(t, 0, "", "audit", "--verifier-key", key, "--bucket", place.URL)
	place.WantExit(t, 0, "", "fsck", "--bucket", place.URL)
	place.WantExit(t, 0, "", "verify", "a/8", "--latest", "--verifier-key", key, "--bucket", place.URL)

	r := e2e.Start(t, e2e.Options{Dir: dir})
	r.Get("/v1/kv/b/8").WantBody("v")
	e2e.Eventually(t, func() string {
		if r.Get("/v1/proof/latest/b/8").Status != 200 || r.Get("/checkpoint").Status != 200 {
			return "the records of the restored segments"
		}
		return ""
	})
	r.Seal()
	r.WriteAndProve(r.VerifierKey(), "c/", 9)
	r.Seal()
	r.Stop()
	place.WantExit(t, 0, "", "fsck", dir)
}
