package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
)

// TestRestore restores the published ledger from a bucket into an empty directory, either leaving
// the segments in the bucket or fetching them before serving. The ledger must accept new writes and
// stay consistent with what was published.
func TestRestore(t *testing.T) {
	store := s3test.Start(t)
	s := start(t, options{env: s3Env(store, "SCRIBE_TIER_S3_PREFIX=p")})
	values := s.fill("one")
	var round tierResponse
	s.do("POST", "/v1/admin/tier", nil).wantStatus(200).decode(&round)
	eventually(t, func() string { // publication follows the uploads
		s.do("POST", "/v1/admin/tier", nil).wantStatus(200).decode(&round)
		if round.Published < 121 {
			return fmt.Sprintf("%d entries are published", round.Published)
		}
		return ""
	})
	before := s.replay()[:round.Published]
	s.put("k000", "unpublished, and lost with the disk")
	s.kill()

	for _, fetch := range []bool{false, true} {
		url := "s3://" + store.Bucket + "/p"
		o := options{dir: filepath.Join(t.TempDir(), "data"), env: s3Env(store, "SCRIBE_TIER_S3_BUCKET="), args: []string{"--restore-from", url}}
		if fetch {
			o.args = append(o.args, "--restore-fetch")
		} else { // limits the background download
			o.env = append(o.env, "SCRIBE_TIER_POLICY_MAX_LOCAL_BYTES=1")
		}
		r := start(t, o)
		if local := len(r.segmentFiles()) > 0; local != fetch {
			t.Errorf("fetch %v: segment files %v", fetch, r.segmentFiles())
		}
		r.checkValues(values)
		after := r.replay()
		if len(after) < len(before) {
			t.Fatalf("%d entries, of %d that were published", len(after), len(before))
		}
		for i := range before {
			if before[i].LeafHash != after[i].LeafHash {
				t.Fatalf("entry %d differs from the published one", i)
			}
		}
		if line := r.awaitLine("the ledger is restored from its archive"); !strings.Contains(line, fmt.Sprint(len(before))) {
			t.Errorf("the log line lacks the number of entries: %s", line)
		}
		r.kill() // the flag has no effect on an existing ledger
		r = start(t, o)
		r.checkValues(values)
		r.put("late", fmt.Sprint(fetch))
		r.get("/v1/kv/late").wantStatus(200).wantBody(fmt.Sprint(fetch))
		r.stop()
	}
}

// TestRestoreErrors checks that a failed restore is reported in one line and leaves nothing behind
// that would block another start.
func TestRestoreErrors(t *testing.T) {
	store := s3test.Start(t)
	dir := filepath.Join(t.TempDir(), "data")
	wantRejected := func(env []string, url string, wantOutput ...string) {
		t.Helper()
		s := launch(t, options{dir: dir, env: env, args: []string{"--restore-from", url}})
		if code := s.wait(); code != 1 {
			t.Fatalf("%s: exit status %d:\n%s", url, code, s.log)
		}
		lines := strings.Split(strings.TrimSpace(s.log.String()), "\n")
		for _, text := range append(wantOutput, "scribe-node: cannot restore from "+url) {
			if last := lines[len(lines)-1]; !strings.Contains(last, text) {
				t.Errorf("the last line does not contain %q: %s", text, last)
			}
		}
	}
	empty := "s3://" + store.Bucket + "/nothing/here"
	wantRejected(s3Env(store, "SCRIBE_TIER_S3_BUCKET="), empty, "nothing is published there")
	wantRejected(s3Env(store, "SCRIBE_TIER_S3_BUCKET="), "s3://nowhere/p", "no such bucket", "tier.s3.bucket")
	wantRejected(s3Env(store, "SCRIBE_TIER_S3_BUCKET=", "SCRIBE_TIER_S3_SECRET_ACCESS_KEY=hunter2"), empty, "credentials")
	s := start(t, options{dir: dir, env: smallFiles()}) // the directory is still usable
	s.put("k", "v")
	s.stop()
}
