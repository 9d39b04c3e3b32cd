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

// backupReport is what scribe backup, restore and fsck print with --json.
type backupReport struct {
	Entries, Segments, Copied int
	Root                      string
	Signed                    bool
	CopiedBytes               int64 `json:"copied_bytes"`
}

// report runs a command that must succeed, with the way to the shelf.
func (s *shelf) report(t *testing.T, args ...string) (r backupReport) {
	t.Helper()
	code, out, errs := run(t, s.reads, "scribe", append(args, "--json")...)
	if err := json.Unmarshal([]byte(out), &r); code != 0 || err != nil {
		t.Fatalf("scribe %v: exit status %d, %v\n%s%s", args, code, err, out, errs)
	}
	return r
}

// ends runs a command that must end with this status, and print this text.
func (s *shelf) ends(t *testing.T, status int, text string, args ...string) {
	t.Helper()
	if code, out, errs := run(t, s.reads, "scribe", args...); code != status || !strings.Contains(out+errs, text) {
		t.Fatalf("scribe %v: exit status %d, want %d and %q\n%s%s", args, code, status, text, out, errs)
	}
}

func (s *shelf) segmentNames(t *testing.T) (names []string) {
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

// restore restores the shelf into dir. The backup and the directory must pass fsck, with the root of the report.
func (s *shelf) restore(t *testing.T, dir string, want backupReport) {
	t.Helper()
	for _, args := range [][]string{{"fsck", "--bucket", s.url}, {"restore", s.url, dir}, {"fsck", dir}} {
		if got := s.report(t, args...); got.Root != want.Root || got.Entries != want.Entries {
			t.Fatalf("scribe %v: %+v, and the backup was %+v", args, got, want)
		}
	}
}

// hasRoot checks that the ledger begins with what a backup holds.
func (s *scribe) hasRoot(r backupReport) {
	s.t.Helper()
	if a := s.get(fmt.Sprint("/v1/proof/consistency?from=0&to=", r.Entries)).want(200); !bytes.Contains(a.body, []byte(r.Root)) {
		s.t.Fatalf("the backup has root %s, and the ledger %s", r.Root, a.body)
	}
}

// TestBackupUnderLoad: each member in turn adds to the backup of a cluster without a cold tier, while it writes and merges. What is
// restored has all that was acknowledged before, and grows into a cluster.
func TestBackupUnderLoad(t *testing.T) {
	for name, place := range shelves(t) {
		t.Run(name, func(t *testing.T) {
			c := formCluster(t, clusterOptions{env: small()})
			load := c.startTraffic("load", 8, 2000, c.nodes...)
			var last backupReport
			var marker string
			for i := range *backups {
				load.awaitAck(time.Now())
				marker = fmt.Sprint("before ", i)
				c.nodes[0].put("marker", marker)
				last = place.report(t, "backup", place.url, "--endpoint", c.nodes[i%3].url("")+","+c.nodes[(i+2)%3].url(""))
				t.Logf("%+v", last)
			}
			load.end()
			c.nodes[0].hasRoot(last)
			key := strings.TrimSpace(string(c.nodes[0].get("/checkpoint/key").body))
			place.ends(t, 0, "", "verify", "marker", "--value", marker, "--key", key, "--bucket", place.url)
			place.ends(t, 0, "", "audit", "--key", key, "--bucket", place.url)

			again := &cluster{t: t, dir: t.TempDir(), opts: clusterOptions{env: small()}}
			first := again.place()
			place.restore(t, first.dir, last)
			first.start()
			again.awaitReady(first)
			second := again.joiner(first)
			second.start()
			again.awaitReady(second)
			second.put("later", "1")
			second.hasRoot(last)
			var newKey string
			eventually(t, func() string {
				a := second.get("/checkpoint/key")
				if newKey = strings.TrimSpace(string(a.body)); a.status != 200 || newKey == key {
					return "the restored ledger has no new key"
				}
				return ""
			})
			place.ends(t, 0, "", "verify", "marker", "--value", marker, "--key", newKey, "--endpoint", second.url(""))
		})
	}
}

// TestBackupCopiesWhatIsMissing: of a protected ledger with evicted segments; after a kill, after nothing, after a delete, after damage.
func TestBackupCopiesWhatIsMissing(t *testing.T) {
	for name, place := range shelves(t) {
		t.Run(name, func(t *testing.T) {
			s := start(t, options{env: append(unmerged(), "SCRIBE_TIER_DIR="+t.TempDir())})
			place.reads = append(place.reads, "SCRIBE_ENDPOINT="+s.url(""))
			place.ends(t, 1, "no entries", "backup", place.url)
			s.fill("one")
			s.evict()
			values := s.fill("two")
			place.killHalfWay(t, s)
			place.ends(t, 1, "no finished backup", "restore", place.url, t.TempDir())
			there := len(place.segmentNames(t))

			keys := protect(t, s)
			place.ends(t, 1, "key", "backup", place.url)
			place.reads = append(place.reads, "SCRIBE_KEY_FROM="+keys.file("alice"))
			copies := func(want int, flags ...string) backupReport {
				t.Helper()
				r := place.report(t, append([]string{"backup", place.url}, flags...)...)
				if r.Copied != want || !r.Signed {
					t.Fatalf("%+v, want %d copied and a signature", r, want)
				}
				return r
			}
			s.seal()
			copies(len(s.segments()) - there)
			copies(0)
			s.del("k001")
			copies(1)

			dir, names := t.TempDir(), place.segmentNames(t)
			place.replace(t, names[1], nil)
			place.ends(t, 5, names[1], "restore", place.url, dir)
			if code, _, errs := run(t, nil, "scribe-node", "--data-dir", dir, "--listen", "127.0.0.1:0", "--raft-listen", "127.0.0.1:0"); code != 1 {
				t.Fatalf("a start on half of a restore: exit status %d, %s", code, errs)
			}
			copies(1)
			place.restore(t, dir, copies(0, "--recheck"))
			place.ends(t, 1, "holds a ledger", "restore", place.url, dir)

			r := start(t, options{dir: dir})
			r.get("/v1/kv/large").want(401)
			r.key.Store(s.key.Load())
			r.get("/v1/kv/large").wantBody(values["large"])
			r.get("/v1/kv/k001").want(404)
		})
	}
}

// killHalfWay gives scribe backup three quarters of a snapshot, and kills it once it has stored a segment.
func (s *shelf) killHalfWay(t *testing.T, from *scribe) {
	snapshot := from.do("POST", "/v1/admin/backup", nil).want(200).body
	killed := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(snapshot[:len(snapshot)*3/4])
		<-killed
	}))
	defer server.Close()
	defer close(killed)
	cmd := exec.CommandContext(t.Context(), filepath.Join(programs(), "scribe"), "backup", s.url, "--endpoint", server.URL)
	cmd.Env = append(cleanEnv(), s.reads...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	whole := 0 // segments that it gets: once these are stored, no upload is under way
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

// TestBackupOverTime: a backup is repaired, pruned, and gone on with by what was restored from it. It takes no other history.
func TestBackupOverTime(t *testing.T) {
	place := shelves(t)["dir"]
	folder := strings.TrimPrefix(place.url, "dir:")
	of := func(s *scribe, flags ...string) []string {
		return append([]string{"backup", place.url, "--endpoint", s.url("")}, flags...)
	}
	s := start(t, options{env: small()})
	values := s.fill("one")
	place.report(t, of(s)...)
	s.do("POST", "/v1/admin/compact?full=1", nil).want(200)
	eventually(t, func() string {
		if r := place.report(t, of(s, "--prune-after", "1ms")...); len(place.segmentNames(t)) != r.Segments {
			return "merged segments are still there"
		}
		return ""
	})
	if out, err := s.shell("printf rotten | dd conv=notrunc bs=1 seek=999 of=" + filepath.Join(folder, place.segmentNames(t)[0])); err != nil {
		t.Fatal(out, err)
	}
	dir := t.TempDir()
	place.ends(t, 5, "segments/", "restore", place.url, dir)
	last := place.report(t, of(s, "--recheck")...)
	if out, err := s.shell("! grep -rl PRIVATE+KEY " + folder + " && grep -rq PRIVATE+KEY " + s.dir); err != nil {
		t.Errorf("the private key is not in the data directory alone: %v %s", err, out)
	}

	before := picture(t, folder)
	place.restore(t, dir, last)
	r := start(t, options{dir: dir, env: unmerged()})
	r.get("/v1/kv/large").wantBody(values["large"])
	r.put("who", "the restored one")
	r.seal()
	r.publish()
	start(t, options{args: []string{"--restore-from", folder}}).readsBack(values)
	other := start(t, options{})
	other.put("who", "another")
	place.ends(t, 1, "is the archive of ledger", of(other)...)
	place.ends(t, 1, "cold tier", "backup", filepath.Join(dir, "cold"), "--endpoint", r.url(""))
	if !maps.Equal(before, picture(t, folder)) {
		t.Fatal("the backup has changed")
	}

	if next := place.report(t, of(r)...); next.Copied != 1 {
		t.Errorf("the restored ledger goes on with the backup: %+v", next)
	}
	before = picture(t, folder)
	s.fill("two")
	if place.ends(t, 1, "parted", of(s)...); !maps.Equal(before, picture(t, folder)) {
		t.Fatal("another history has changed the backup")
	}
	place.report(t, "fsck", "--bucket", place.url)
}
