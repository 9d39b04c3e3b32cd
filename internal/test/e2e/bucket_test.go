package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A testBucket is a bucket and the settings that processes need to use it.
type testBucket struct {
	url       string
	env       []string       // for the publishing node
	readerEnv []string       // for readers
	store     objstore.Store // for direct access by the test
}

// testBuckets returns a directory store and an S3 bucket.
func testBuckets(t *testing.T) map[string]testBucket {
	t.Helper()
	s3 := s3test.Start(t)
	dir := filepath.Join(t.TempDir(), "shelf")
	out := map[string]testBucket{
		"dir": {url: "dir:" + dir, env: append(noCompaction(), "SCRIBE_TIER_DIR="+dir)},
		"s3": {url: "s3://" + s3.Bucket + "/some/ledger", env: s3Env(s3, "SCRIBE_TIER_S3_PREFIX=some/ledger"),
			readerEnv: s3.Environ()},
	}
	for name, s := range out {
		c, err := config.Load([]string{"--read-only", "--bucket", s.url}, s.readerEnv, os.ReadFile)
		if err != nil {
			t.Fatal(err)
		}
		if s.store, err = objopen.Store(c.Tier, objopen.Options{}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = objopen.Close(s.store) })
		out[name] = s
	}
	return out
}

// scribe runs a CLI command directly against the bucket.
func (s *testBucket) scribe(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	return run(t, s.readerEnv, "scribe", append(args, "--bucket", s.url)...)
}

// startReader starts a read-only node on the bucket.
func (s *testBucket) startReader(t *testing.T) *process {
	t.Helper()
	return start(t, options{args: []string{"--read-only", "--bucket", s.url},
		env: append([]string{"SCRIBE_ARCHIVE_REFRESH=30ms"}, s.readerEnv...)})
}

// publish uploads and publishes all sealed segments.
func (s *process) publish() (size uint64) {
	s.t.Helper()
	var out tierResponse
	s.do("POST", "/v1/admin/tier", nil).wantStatus(200).decode(&out)
	segments := s.segments()
	if through := segments[len(segments)-1].LastSeq + 1; out.Waiting != 0 || out.Published != through {
		s.t.Fatalf("tier: %+v; %d entries are in segments", out, through)
	}
	return out.Published
}

// TestReadsFromABucket checks that a read-only node and the CLI serve the published values and
// proofs from the bucket alone. The read-only node follows new publications, rejects writes and
// keeps serving after the cluster is gone.
func TestReadsFromABucket(t *testing.T) {
	for name, shelf := range testBuckets(t) {
		t.Run(name, func(t *testing.T) {
			n := start(t, options{env: shelf.env})
			n.awaitLine("object store is ready") // the first write creates the directory
			if code, _, stderr := shelf.scribe(t, "get", "large"); code != 1 || !strings.Contains(stderr,
				"nothing is published") {
				t.Errorf("before anything is published: exit %d, %s", code, stderr)
			}
			early := launch(t, options{args: []string{"--read-only", "--bucket", shelf.url}, env: shelf.readerEnv})
			early.awaitLine("nothing is published")
			first := n.fill("one")
			n.publish()
			r := shelf.startReader(t)
			r.checkValues(first)
			var health struct{ Status, Role string }
			if err := json.Unmarshal(r.get("/health").wantStatus(200).body, &health); err != nil {
				t.Fatal(err)
			}
			if health.Status != "ok" || health.Role != "reader" {
				t.Errorf("%+v", health)
			}
			r.do("PUT", "/v1/kv/x", []byte("y")).wantProblem(405, "read_only")
			r.do("DELETE", "/v1/kv/large", nil).wantProblem(405, "read_only")
			r.do("POST", "/v1/admin/seal", nil).wantProblem(405, "read_only")
			early.stop()

			state := filepath.Join(t.TempDir(), "state")
			if code, out, stderr := shelf.scribe(t, "verify", "large", "--state", state); code != 0 {
				t.Fatalf("verify: exit %d, %s%s", code, out, stderr)
			}
			second := n.fill("two")
			size := n.publish()
			eventually(t, func() string {
				if st := r.status(); st.TreeSize != size {
					return fmt.Sprintf("the reader has %d entries of %d", st.TreeSize, size)
				}
				return ""
			})
			n.kill()
			r.checkValues(second)
			shelf.checkCLIReads(t, second, state)
			r.stop()
		})
	}
}

// checkCLIReads checks that the CLI reads values from the bucket.
func (s *testBucket) checkCLIReads(t *testing.T, values map[string]string, state string) {
	t.Helper()
	for _, key := range []string{"k000", "k079", "large"} {
		if code, out, stderr := s.scribe(t, "get", key); code != 0 || out != values[key] {
			t.Errorf("get %s: exit %d, %d bytes, %s", key, code, len(out), stderr)
		}
	}
	if code, _, stderr := s.scribe(t, "get", "k007"); code != 1 || !strings.Contains(stderr, "key_not_found") {
		t.Errorf("get of a deleted key: exit %d, %s", code, stderr)
	}
	if code, out, stderr := s.scribe(t, "history", "k007"); code != 0 || strings.Count(out, "\n") < 4 {
		t.Errorf("history: exit %d, %s%s", code, out, stderr)
	}
	if code, out, stderr := s.scribe(t, "range", "--prefix", "k00", "--json"); code != 0 || strings.Count(out,
		"\n") != 9 {
		t.Errorf("range: exit %d, %s%s", code, out, stderr)
	}
	if code, out, stderr := s.scribe(t, "verify", "large", "--state", state); code != 0 || !strings.Contains(out,
		"verified: entry") {
		t.Errorf("verify against the earlier checkpoint: exit %d, %s%s", code, out, stderr)
	}
	if code, out, stderr := s.scribe(t, "fsck"); code != 0 || !strings.Contains(out, "clean: 0 damaged") {
		t.Errorf("fsck: exit %d, %s%s", code, out, stderr)
	}
	if code, out, stderr := s.scribe(t, "inspect", "--entries"); code != 0 || !strings.Contains(out, "\ncheckpoint ") ||
		!strings.Contains(out, "  k079\n") {
		t.Errorf("inspect: exit %d, %s%s", code, out, stderr)
	}
	if code, _, stderr := run(t, s.readerEnv, "scribe", "get", "x", "--bucket", s.url+"/nowhere"); code != 1 || stderr == "" {
		t.Errorf("another prefix: exit %d, %s", code, stderr)
	}
	if code, _, _ := run(t, nil, "scribe", "get", "x", "--bucket", "gs://x"); code != 2 {
		t.Errorf("unknown bucket scheme: exit %d", code)
	}
	if code, _, _ := s.scribe(t, "get", "x", "--endpoint", "http://127.0.0.1:1"); code != 2 {
		t.Errorf("a bucket and an endpoint: exit %d", code)
	}
}

// TestFsckOfABucket corrupts buckets written by a real node and checks that fsck reports each fault
// and exits with status 5.
func TestFsckOfABucket(t *testing.T) {
	for name, shelf := range testBuckets(t) {
		t.Run(name, func(t *testing.T) {
			n := start(t, options{env: shelf.env})
			n.fill("one")
			n.publish()
			stale := shelf.object(t, objstore.LatestName)
			// over 256 entries in total, which fills a tile
			for _, more := range []string{"two", "three", "four"} {
				n.fill(more)
			}
			n.publish()
			segments := n.segments()
			n.stop()
			if code, corruptions := shelf.fsck(t); code != 0 {
				t.Fatalf("exit %d, %+v", code, corruptions)
			}
			object := segments[0].Object
			whole, other := shelf.object(t, object), shelf.object(t, segments[1].Object)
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
				{"pointer", objstore.LatestName, "pointer", "", flip(shelf.object(t, objstore.LatestName), 9)},
				{"tile", "tiles/tile/0/000", "tile", "", flip(shelf.object(t, "tiles/tile/0/000"), 500)},
				{"no tile", "tiles/tile/0/000", "tile", "", nil},
				{"checkpoint", objstore.CheckpointName, "checkpoint", "", []byte("no checkpoint")},
				{"identity", objstore.LedgerName, "identity", "", []byte("{}")},
			} {
				was := shelf.find(t, c.object)
				shelf.replace(t, c.object, c.data)
				code, corruptions := shelf.fsck(t)
				found := false
				for _, f := range corruptions {
					found = found || f.File == c.object && f.Kind == c.kind && f.Section == c.section &&
						f.Problem != "" && f.Do != ""
				}
				if code != 5 || !found {
					t.Errorf("%s: exit %d, %+v", c.what, code, corruptions)
				}
				shelf.replace(t, c.object, was)
			}
			if code, corruptions := shelf.fsck(t); code != 0 {
				t.Fatalf("after undoing the corruption: exit %d, %+v", code, corruptions)
			}
		})
	}
}

func (s *testBucket) fsck(t *testing.T) (code int, corruptions []finding) {
	t.Helper()
	code, out, stderr := s.scribe(t, "fsck", "--json")
	return code, parseCorruptions(t, code, out, stderr)
}

func (s *testBucket) object(t *testing.T, key string) []byte {
	t.Helper()
	data := s.find(t, key)
	if data == nil {
		t.Fatalf("%s not found", key)
	}
	return data
}

// find returns the contents of an object, or nil if it does not exist.
func (s *testBucket) find(t *testing.T, key string) []byte {
	t.Helper()
	if _, err := s.store.Head(context.Background(), key); err != nil {
		return nil
	}
	data, _, err := objstore.ReadAll(context.Background(), s.store, key, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// replace overwrites an object with data, or deletes it if data is nil.
func (s *testBucket) replace(t *testing.T, key string, data []byte) {
	t.Helper()
	err := s.store.Delete(context.Background(), key)
	if err == nil && data != nil {
		_, err = s.store.Put(context.Background(), key, objstore.BytesBody(data), objstore.PutOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
}
