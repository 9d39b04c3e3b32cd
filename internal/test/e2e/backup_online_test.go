package e2e

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// backupReport is the --json output of scribe backup, restore and fsck.
type backupReport struct {
	Entries, Segments, Copied int
	Root                      string
	Signed                    bool
	CopiedBytes               int64 `json:"copied_bytes"`
}

// runJSON runs a command with the bucket's credentials, requires success and decodes the report.
func (s *testBucket) runJSON(t *testing.T, args ...string) (r backupReport) {
	t.Helper()
	code, out, errs := run(t, s.readerEnv, "scribe", append(args, "--json")...)
	if err := json.Unmarshal([]byte(out), &r); code != 0 || err != nil {
		t.Fatalf("scribe %v: exit status %d, %v\n%s%s", args, code, err, out, errs)
	}
	return r
}

// wantExit runs a command that must exit with status and print text.
func (s *testBucket) wantExit(t *testing.T, status int, text string, args ...string) {
	t.Helper()
	if code, out, errs := run(t, s.readerEnv, "scribe", args...); code != status || !strings.Contains(out+errs, text) {
		t.Fatalf("scribe %v: exit status %d, want %d and %q\n%s%s", args, code, status, text, out, errs)
	}
}

func (s *testBucket) segmentNames(t *testing.T) (names []string) {
	t.Helper()
	page, err := s.store.List(t.Context(), objstore.SegmentPrefix, "", 0)
	if err != nil && !errors.Is(err, objstore.ErrNoBucket) {
		t.Fatal(err)
	}
	for _, o := range page.Objects {
		names = append(names, o.Key)
	}
	return names
}

// restore restores the bucket into dir. Both the backup and the directory must pass fsck with the
// root in want.
func (s *testBucket) restore(t *testing.T, dir string, want backupReport) {
	t.Helper()
	for _, args := range [][]string{{"fsck", "--bucket", s.url}, {"restore", s.url, dir}, {"fsck", dir}} {
		if got := s.runJSON(t, args...); got.Root != want.Root || got.Entries != want.Entries {
			t.Fatalf("scribe %v: got %+v, want %+v", args, got, want)
		}
	}
}

// wantPrefix checks that the backup is a prefix of the node's ledger.
func (s *process) wantPrefix(r backupReport) {
	s.t.Helper()
	if a := s.get(fmt.Sprint("/v1/proof/consistency?from=0&to=", r.Entries)).wantStatus(200); !bytes.Contains(a.body, []byte(r.Root)) {
		s.t.Fatalf("the backup has root %s, and the ledger %s", r.Root, a.body)
	}
}

// TestBackupUnderLoad has each member in turn extend the backup of a cluster without a cold tier,
// during writes and compactions. The restored ledger must have every write acknowledged before the
// backup and must accept new members.
func TestBackupUnderLoad(t *testing.T) {
	for name, place := range testBuckets(t) {
		t.Run(name, func(t *testing.T) {
			c := formCluster(t, clusterOptions{env: smallFiles()})
			load := c.startTraffic("load", 8, 2000, c.nodes...)
			var last backupReport
			var marker string
			for i := range *backups {
				load.awaitAck(time.Now())
				marker = fmt.Sprint("before ", i)
				c.nodes[0].put("marker", marker)
				last = place.runJSON(t, "backup", place.url, "--endpoint", c.nodes[i%3].url("")+","+c.nodes[(i+2)%3].url(""))
				t.Logf("%+v", last)
			}
			load.end()
			c.nodes[0].wantPrefix(last)
			key := strings.TrimSpace(string(c.nodes[0].get("/checkpoint/key").body))
			place.wantExit(t, 0, "", "verify", "marker", "--value", marker, "--key", key, "--bucket", place.url)
			place.wantExit(t, 0, "", "audit", "--key", key, "--bucket", place.url)

			again := &cluster{t: t, dir: t.TempDir(), opts: clusterOptions{env: smallFiles()}}
			first := again.addPeer()
			place.restore(t, first.dir, last)
			first.start()
			again.awaitReady(first)
			if strings.Contains(string(first.get("/checkpoint/key").body), key) {
				t.Error("the restored node serves the former cluster's verifier key")
			}
			second := again.addJoiner(first)
			second.start()
			again.awaitReady(second)
			second.put("later", "1")
			second.wantPrefix(last)
			var newKey string
			eventually(t, func() string {
				a := second.get("/checkpoint/key")
				if newKey = strings.TrimSpace(string(a.body)); a.status != 200 || newKey == key {
					return "the restored ledger has no new key"
				}
				return ""
			})
			place.wantExit(t, 0, "", "verify", "marker", "--value", marker, "--key", newKey, "--endpoint", second.url(""))
		})
	}
}

// TestBackupCopiesWhatIsMissing backs up a protected ledger with evicted segments incrementally:
// after a killed backup, no change, a delete and the loss of an object.
func TestBackupCopiesWhatIsMissing(t *testing.T) {
	for name, place := range testBuckets(t) {
		t.Run(name, func(t *testing.T) {
			s := start(t, options{env: append(noCompaction(), "SCRIBE_TIER_DIR="+t.TempDir())})
			place.readerEnv = append(place.readerEnv, "SCRIBE_ENDPOINT="+s.url(""))
			place.wantExit(t, 1, "no entries", "backup", place.url)
			s.fill("one")
			s.evict()
			values := s.fill("two")
			place.killHalfWay(t, s)
			place.wantExit(t, 1, "no completed backup", "restore", place.url, t.TempDir())
			there := len(place.segmentNames(t))

			keys := protect(t, s)
			place.wantExit(t, 1, "key", "backup", place.url)
			place.readerEnv = append(place.readerEnv, "SCRIBE_KEY_FROM="+keys.file("alice"))
			copies := func(want int, flags ...string) backupReport {
				t.Helper()
				r := place.runJSON(t, append([]string{"backup", place.url}, flags...)...)
				if r.Copied != want || !r.Signed {
					t.Fatalf("%+v, want %d copied and a signature", r, want)
				}
				return r
			}
			s.seal()
			copies(len(s.segments()) + 1 - there) // and one with the record of the last
			copies(0)
			s.del("k001")
			copies(2)

			dir, names := t.TempDir(), place.segmentNames(t)
			place.replace(t, names[1], nil)
			place.wantExit(t, 5, names[1], "restore", place.url, dir)
			if code, _, errs := run(t, nil, "scribe-node", "--data-dir", dir, "--listen", "127.0.0.1:0", "--raft-listen", "127.0.0.1:0"); code != 1 {
				t.Fatalf("start on a partial restore: exit status %d, %s", code, errs)
			}
			copies(1)
			place.restore(t, dir, copies(0, "--recheck"))
			place.wantExit(t, 1, "already contains a ledger", "restore", place.url, dir)

			r := start(t, options{dir: dir})
			r.get("/v1/kv/large").wantStatus(401)
			r.key.Store(s.key.Load())
			r.get("/v1/kv/large").wantBody(values["large"])
			r.get("/v1/kv/k001").wantStatus(404)
		})
	}
}

// killHalfWay sends scribe backup three quarters of a snapshot and kills it once it has stored a
// segment.
func (s *testBucket) killHalfWay(t *testing.T, from *process) {
	snapshot := from.do("POST", "/v1/admin/backup", nil).wantStatus(200).body
	killed := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(snapshot[:len(snapshot)*3/4])
		<-killed
	}))
	defer server.Close()
	defer close(killed)
	cmd := exec.CommandContext(t.Context(), filepath.Join(binDir(), "scribe"), "backup", s.url, "--endpoint", server.URL)
	cmd.Env = append(cleanEnv(), s.readerEnv...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	whole := 0 // complete segments sent; once they are stored, no upload is in flight
	for files := tar.NewReader(bytes.NewReader(snapshot[:len(snapshot)*3/4-4096])); ; {
		h, err := files.Next()
		if _, cut := io.Copy(io.Discard, files); err != nil || cut != nil {
			break
		}
		whole += strings.Count(h.Name, objstore.SegmentPrefix)
	}
	eventually(t, func() string {
		if n := len(s.segmentNames(t)); n < max(whole, 1) {
			return fmt.Sprintf("%d of %d segments are stored", n, whole)
		}
		return ""
	})
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

// TestBackupLifecycle prunes and repairs a backup, then extends it from a ledger restored from it.
// The backup must reject any other history.
func TestBackupLifecycle(t *testing.T) {
	place := testBuckets(t)["dir"]
	folder := strings.TrimPrefix(place.url, "dir:")
	of := func(s *process, flags ...string) []string {
		return append([]string{"backup", place.url, "--endpoint", s.url("")}, flags...)
	}
	s := start(t, options{env: smallFiles()})
	values := s.fill("one")
	place.runJSON(t, of(s)...)
	s.do("POST", "/v1/admin/compact?full=1", nil).wantStatus(200)
	eventually(t, func() string {
		if r := place.runJSON(t, of(s, "--prune-after", "1ms")...); len(place.segmentNames(t)) != r.Segments {
			return "compacted segments are still in the backup"
		}
		return ""
	})
	if out, err := s.shell("printf rotten | dd conv=notrunc bs=1 seek=999 of=" + filepath.Join(folder, place.segmentNames(t)[0])); err != nil {
		t.Fatal(out, err)
	}
	dir := t.TempDir()
	place.wantExit(t, 5, "segments/", "restore", place.url, dir)
	last := place.runJSON(t, of(s, "--recheck")...)
	if out, err := s.shell("! grep -rl PRIVATE+KEY " + folder + " && grep -rq PRIVATE+KEY " + s.dir); err != nil {
		t.Errorf("the signing key must be in the data directory but not in the backup: %v %s", err, out)
	}

	before := fingerprintDir(t, folder)
	place.restore(t, dir, last)
	r := start(t, options{dir: dir, env: noCompaction()})
	r.get("/v1/kv/large").wantBody(values["large"])
	r.put("who", "the restored one")
	r.seal()
	r.publish()
	start(t, options{args: []string{"--restore-from", folder}}).checkValues(values)
	other := start(t, options{})
	other.put("who", "another")
	place.wantExit(t, 1, "is the archive of ledger", of(other)...)
	place.wantExit(t, 1, "cold tier", "backup", filepath.Join(dir, "cold"), "--endpoint", r.url(""))
	if !maps.Equal(before, fingerprintDir(t, folder)) {
		t.Fatal("the backup has changed")
	}

	s.stop()
	if place.wantExit(t, 1, "--take-over", of(r)...); !maps.Equal(before, fingerprintDir(t, folder)) {
		t.Fatal("a restored ledger changed the backup of a stopped owner")
	}
	if next := place.runJSON(t, of(r, "--take-over")...); next.Copied != 2 {
		t.Errorf("extending the backup from the restored ledger: %+v", next)
	}
	before = fingerprintDir(t, folder)
	s = start(t, options{dir: s.dir, env: smallFiles()})
	s.fill("two")
	if place.wantExit(t, 1, "diverged", of(s)...); !maps.Equal(before, fingerprintDir(t, folder)) {
		t.Fatal("a diverged ledger changed the backup")
	}
	place.runJSON(t, "fsck", "--bucket", place.url)
}
