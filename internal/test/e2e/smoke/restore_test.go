package smoke

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestRestore restores the published ledger from a bucket into an empty directory, either leaving
// the segments in the bucket or fetching them before serving. The ledger must accept new writes and
// stay consistent with what was published.
func TestRestore(t *testing.T) {
	store := s3test.Start(t)
	s := e2e.Start(t, e2e.Options{Env: e2e.S3Env(store, "SCRIBE_TIER_S3_PREFIX=p")})
	values := s.Fill("one")
	var round e2e.TierResponse
	s.Do("POST", "/v1/admin/tier", nil).WantStatus(200).Decode(&round)
	e2e.Eventually(t, func() string { // publication follows the uploads
		s.Do("POST", "/v1/admin/tier", nil).WantStatus(200).Decode(&round)
		if round.Published < 121 {
			return fmt.Sprintf("%d entries are published", round.Published)
		}
		return ""
	})
	before := s.Replay()[:round.Published]
	s.Put("k000", "unpublished, and lost with the disk")
	s.Kill()

	for _, fetch := range []bool{false, true} {
		url := "s3://" + store.Bucket + "/p"
		o := e2e.Options{Dir: filepath.Join(t.TempDir(), "data"), Env: e2e.S3Env(store, "SCRIBE_TIER_S3_BUCKET="), Args: []string{"--restore-from", url}}
		if fetch {
			o.Args = append(o.Args, "--restore-fetch")
		} else { // limits the background download
			o.Env = append(o.Env, "SCRIBE_TIER_POLICY_MAX_LOCAL_BYTES=1")
		}
		r := e2e.Start(t, o)
		if local := len(r.SegmentFiles()) > 0; local != fetch {
			t.Errorf("fetch %v: segment files %v", fetch, r.SegmentFiles())
		}
		r.CheckValues(values)
		after := r.Replay()
		if len(after) < len(before) {
			t.Fatalf("%d entries, of %d that were published", len(after), len(before))
		}
		for i := range before {
			if before[i].LeafHash != after[i].LeafHash {
				t.Fatalf("entry %d differs from the published one", i)
			}
		}
		if line := r.AwaitLine("the ledger is restored from its archive"); !strings.Contains(line, fmt.Sprint(len(before))) {
			t.Errorf("the log line lacks the number of entries: %s", line)
		}
		r.Kill() // the flag has no effect on an existing ledger
		r = e2e.Start(t, o)
		r.CheckValues(values)
		r.Put("late", fmt.Sprint(fetch))
		r.Get("/v1/kv/late").WantStatus(200).WantBody(fmt.Sprint(fetch))
		r.Stop()
	}
}

// TestRestoreErrors checks that a failed restore is reported in one line and leaves nothing behind
// that would block another start.
func TestRestoreErrors(t *testing.T) {
	store := s3test.Start(t)
	dir := filepath.Join(t.TempDir(), "data")
	wantRejected := func(env []string, url string, wantOutput ...string) {
		t.Helper()
		s := e2e.Launch(t, e2e.Options{Dir: dir, Env: env, Args: []string{"--restore-from", url}})
		if code := s.Wait(); code != 1 {
			t.Fatalf("%s: exit status %d:\n%s", url, code, s.Log)
		}
		lines := strings.Split(strings.TrimSpace(s.Log.String()), "\n")
		for _, text := range append(wantOutput, "scribe-node: cannot restore from "+url) {
			if last := lines[len(lines)-1]; !strings.Contains(last, text) {
				t.Errorf("the last line does not contain %q: %s", text, last)
			}
		}
	}
	empty := "s3://" + store.Bucket + "/nothing/here"
	wantRejected(e2e.S3Env(store, "SCRIBE_TIER_S3_BUCKET="), empty, "nothing is published there")
	wantRejected(e2e.S3Env(store, "SCRIBE_TIER_S3_BUCKET="), "s3://nowhere/p", "no such bucket", "tier.s3.bucket")
	wantRejected(e2e.S3Env(store, "SCRIBE_TIER_S3_BUCKET=", "SCRIBE_TIER_S3_SECRET_ACCESS_KEY=hunter2"), empty, "credentials")
	s := e2e.Start(t, e2e.Options{Dir: dir, Env: e2e.SmallFiles()}) // the directory is still usable
	s.Put("k", "v")
	s.Stop()
}
