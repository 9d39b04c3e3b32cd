package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

// writeAndProve writes n keys and checks the plain newest-version and range proofs of each.
func (s *process) writeAndProve(verifier, prefix string, n int) {
	s.t.Helper()
	for i := range n {
		key := fmt.Sprint(prefix, i)
		s.put(key, "v")
		l, err := client.CheckLatest(s.get("/v1/proof/latest/"+key).wantStatus(200).body, client.LatestClaim{Key: key, Verifiers: []string{verifier}})
		if err != nil || !l.Live() {
			s.t.Fatalf("%s: %+v, %v", key, l, err)
		}
		p, err := client.CheckComplete(s.get("/v1/proof/range?start="+prefix).wantStatus(200).body,
			client.CompleteClaim{Start: prefix, Verifiers: []string{verifier}})
		if err != nil || len(p.Newest) != i+1 {
			s.t.Fatalf("the range of %d keys: %+v, %v", i+1, p, err)
		}
	}
}

// TestTreesInACluster checks that proofs of recent writes create no segment on any member, before
// and after the loss of the leader, and that the ledger passes every check afterwards.
func TestTreesInACluster(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{})
	leader := c.leader()
	key := leader.verifierKey()
	follower := c.except(leader)[0]
	follower.writeAndProve(key, "a/", 9)
	if log := follower.log.String(); strings.Contains(log, "has not recorded its last segment") {
		t.Errorf("the follower did not wait for its own trees:\n%s", log)
	}
	leader.writeAndProve(key, "b/", 9)
	follower.kill()
	leader.writeAndProve(key, "c/", 3)
	follower.start()
	c.awaitReady(follower)
	follower.writeAndProve(key, "d/", 3)
	leader.kill()
	leader.start()
	c.awaitReady(leader)
	c.leader()
	leader.writeAndProve(key, "e/", 3)
	c.awaitAgreement()
	for _, p := range c.runningNodes() {
		if got := p.segments(); len(got) > 0 {
			t.Fatalf("proofs created the segments %+v on node %d", got, p.id)
		}
	}

	for _, prefix := range []string{"f/", "g/"} {
		follower.seal()
		follower.writeAndProve(key, prefix, 5)
	}
	follower.do("POST", "/v1/admin/compact?full=1", nil).wantStatus(200)
	follower.writeAndProve(key, "h/", 5)
	follower.seal()
	follower.stop()
	for _, args := range [][]string{{"fsck", follower.dir}, {"audit", "--key", key, "--data-dir", follower.dir}} {
		if code, out, stderr := run(t, nil, "scribe", args...); code != 0 {
			t.Errorf("%q: exit %d, %s%s", args, code, out, stderr)
		}
	}
}

// TestTreesInABackup checks that a backup contains entries that were only in trees, and that the
// backup and a ledger restored from it pass every check.
func TestTreesInABackup(t *testing.T) {
	t.Parallel()
	s := start(t, options{})
	key := s.verifierKey()
	s.writeAndProve(key, "a/", 9)
	s.seal()
	s.writeAndProve(key, "b/", 9)
	place, dir := testBucket{url: t.TempDir()}, t.TempDir()
	place.restore(t, dir, place.runJSON(t, "backup", place.url, "--endpoint", s.url("")))
	place.wantExit(t, 0, "", "audit", "--key", key, "--endpoint", s.url(""))
	place.wantExit(t, 0, "", "audit", "--key", key, "--bucket", place.url)
	place.wantExit(t, 0, "", "fsck", "--bucket", place.url)
	place.wantExit(t, 0, "", "verify", "a/8", "--latest", "--key", key, "--bucket", place.url)

	r := start(t, options{dir: dir})
	r.get("/v1/kv/b/8").wantBody("v")
	eventually(t, func() string {
		if r.get("/v1/proof/latest/b/8").status != 200 || r.get("/checkpoint").status != 200 {
			return "the records of the restored segments"
		}
		return ""
	})
	r.seal()
	r.writeAndProve(r.verifierKey(), "c/", 9)
	r.seal()
	r.stop()
	place.wantExit(t, 0, "", "fsck", dir)
}
