package storage

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// testBuckets returns a directory store and an S3 bucket.
func testBuckets(t *testing.T) map[string]e2e.TestBucket {
	t.Helper()
	s3 := s3test.Start(t)
	dir := filepath.Join(t.TempDir(), "shelf")
	out := map[string]e2e.TestBucket{
		"dir": {URL: "dir:" + dir, Env: append(e2e.NoCompaction(), "SCRIBE_TIER_DIR="+dir)},
		"s3": {URL: "s3://" + s3.Bucket + "/some/ledger", Env: e2e.S3Env(s3, "SCRIBE_TIER_S3_PREFIX=some/ledger"),
			ReaderEnv: s3.Environ()},
	}
	for name, s := range out {
		c, err := config.Load([]string{"--read-only", "--bucket", s.URL}, s.ReaderEnv, os.ReadFile)
		if err != nil {
			t.Fatal(err)
		}
		if s.Store, err = objopen.Store(c.Tier, objopen.Options{}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = objopen.Close(s.Store) })
		out[name] = s
	}
	return out
}

// TestReadsFromABucket checks that a read-only node and the CLI serve the published values and
// proofs from the bucket alone. The read-only node follows new publications, rejects writes and
// keeps serving after the cluster is gone.
func TestReadsFromABucket(t *testing.T) {
	for name, shelf := range testBuckets(t) {
		t.Run(name, func(t *testing.T) {
			n := e2e.Start(t, e2e.Options{Env: shelf.Env})
			n.AwaitLine("object store is ready") // the first write creates the directory
			if code, _, stderr := shelf.Scribe(t, "get", "large"); code != 1 || !strings.Contains(stderr,
				"nothing is published") {
				t.Errorf("before anything is published: exit %d, %s", code, stderr)
			}
			early := e2e.Launch(t, e2e.Options{Args: []string{"--read-only", "--bucket", shelf.URL}, Env: shelf.ReaderEnv})
			early.AwaitLine("nothing is published")
			first := n.Fill("one")
			n.Publish()
			r := shelf.StartReader(t)
			r.CheckValues(first)
			var health struct{ Status, Role string }
			if err := json.Unmarshal(r.Get("/health").WantStatus(200).Body, &health); err != nil {
				t.Fatal(err)
			}
			if health.Status != "ok" || health.Role != "reader" {
				t.Errorf("%+v", health)
			}
			r.Do("PUT", "/v1/kv/x", []byte("y")).WantProblem(405, "read_only")
			r.Do("DELETE", "/v1/kv/large", nil).WantProblem(405, "read_only")
			r.Do("POST", "/v1/admin/seal", nil).WantProblem(405, "read_only")
			early.Stop()

			state := filepath.Join(t.TempDir(), "state")
			if code, out, stderr := shelf.Scribe(t, "verify", "large", "--state", state); code != 0 {
				t.Fatalf("verify: exit %d, %s%s", code, out, stderr)
			}
			second := n.Fill("two")
			size := n.Publish()
			e2e.Eventually(t, func() string {
				if st := r.Status(); st.TreeSize != size {
					return fmt.Sprintf("the reader has %d entries of %d", st.TreeSize, size)
				}
				return ""
			})
			n.Kill()
			r.CheckValues(second)
			shelf.CheckCLIReads(t, second, state)
			r.Stop()
		})
	}
}

// TestFsckOfABucket corrupts buckets written by a real node and checks that fsck reports each fault
// and exits with status 5.
func TestFsckOfABucket(t *testing.T) {
	for name, shelf := range testBuckets(t) {
		t.Run(name, func(t *testing.T) {
			n := e2e.Start(t, e2e.Options{Env: shelf.Env})
			n.Fill("one")
			n.Publish()
			stale := shelf.Object(t, objstore.LatestName)
			// over 256 entries in total, which fills a tile
			for _, more := range []string{"two", "three", "four"} {
				n.Fill(more)
			}
			n.Publish()
			segments := n.Segments()
			n.Stop()
			if code, corruptions := shelf.Fsck(t); code != 0 {
				t.Fatalf("exit %d, %+v", code, corruptions)
			}
			object := segments[0].Object
			whole, other := shelf.Object(t, object), shelf.Object(t, segments[1].Object)
			flip := func(data []byte, at int) []byte {
				out := append([]byte(nil), data...)
				out[at] ^= 0x10
				return out
			}
			for _, c := range []struct {
				what, object, kind, section string
				data                        []byte // nil deletes the object
			}{
				{"data", object, "segment_damaged", "data", flip(whole, 40)},
				{"footer", object, "segment_damaged", "footer", flip(whole, len(whole)-30)},
				{"truncated", object, "segment_size", "", whole[:len(whole)/2]},
				{"swapped", object, "segment_wrong", "", other},
				{"missing", object, "segment_missing", "", nil},
				{"foreign", "segments/mine.seg", "foreign", "", []byte("mine")},
				{"stale", objstore.LatestName, "stale", "", stale},
				{"pointer", objstore.LatestName, "pointer", "", flip(shelf.Object(t, objstore.LatestName), 9)},
				{"tile", "tiles/tile/0/000", "tile", "", flip(shelf.Object(t, "tiles/tile/0/000"), 500)},
				{"no tile", "tiles/tile/0/000", "tile", "", nil},
				{"checkpoint", objstore.CheckpointName, "checkpoint", "", []byte("no checkpoint")},
				{"identity", objstore.LedgerName, "identity", "", []byte("{}")},
			} {
				was := shelf.Find(t, c.object)
				shelf.Replace(t, c.object, c.data)
				code, corruptions := shelf.Fsck(t)
				found := false
				for _, f := range corruptions {
					found = found || f.File == c.object && f.Kind == c.kind && f.Section == c.section &&
						f.Problem != "" && f.Do != ""
				}
				if code != 5 || !found {
					t.Errorf("%s: exit %d, %+v", c.what, code, corruptions)
				}
				shelf.Replace(t, c.object, was)
			}
			if code, corruptions := shelf.Fsck(t); code != 0 {
				t.Fatalf("after undoing the corruption: exit %d, %+v", code, corruptions)
			}
		})
	}
}
