package storage

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestBackupUnderLoad has each member in turn extend the backup of a cluster without a cold tier,
// during writes and compactions. The restored ledger must have every write acknowledged before the
// backup and must accept new members.
func TestBackupUnderLoad(t *testing.T) {
	for name, place := range testBuckets(t) {
		t.Run(name, func(t *testing.T) {
			c := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles()})
			load := c.StartTraffic("load", 8, 2000, c.Nodes...)
			var last e2e.BackupReport
			var marker string
			for i := range *e2e.Backups {
				load.AwaitAck(time.Now())
				marker = fmt.Sprint("before ", i)
				c.Nodes[0].Put("marker", marker)
				last = place.RunJSON(t, "backup", place.URL, "--endpoint", c.Nodes[i%3].URL("")+","+c.Nodes[(i+2)%3].URL(""))
				t.Logf("%+v", last)
			}
			load.End()
			c.Nodes[0].WantPrefix(last)
			key := strings.TrimSpace(string(c.Nodes[0].Get("/checkpoint/key").Body))
			place.WantExit(t, 0, "", "verify", "marker", "--value", marker, "--verifier-key", key, "--bucket", place.URL)
			place.WantExit(t, 0, "", "audit", "--verifier-key", key, "--bucket", place.URL)

			again := &e2e.Cluster{T: t, Dir: t.TempDir(), Opts: e2e.ClusterOptions{Env: e2e.SmallFiles()}}
			first := again.AddPeer()
			place.Restore(t, first.Dir, last)
			first.Start()
			again.AwaitReady(first)
			if strings.Contains(string(first.Get("/checkpoint/key").Body), key) {
				t.Error("the restored node serves the former cluster's verifier key")
			}
			second := again.AddJoiner(first)
			second.Start()
			again.AwaitReady(second)
			second.Put("later", "1")
			second.WantPrefix(last)
			var newKey string
			e2e.Eventually(t, func() string {
				a := second.Get("/checkpoint/key")
				if newKey = strings.TrimSpace(string(a.Body)); a.Status != 200 || newKey == key {
					return "the restored ledger has no new key"
				}
				return ""
			})
			place.WantExit(t, 0, "", "verify", "marker", "--value", marker, "--verifier-key", newKey, "--endpoint", second.URL(""))
		})
	}
}

// TestBackupCopiesWhatIsMissing backs up a protected ledger with evicted segments incrementally:
// after a killed backup, no change, a delete and the loss of an object.
func TestBackupCopiesWhatIsMissing(t *testing.T) {
	for name, place := range testBuckets(t) {
		t.Run(name, func(t *testing.T) {
			s := e2e.Start(t, e2e.Options{Env: append(e2e.NoCompaction(), "SCRIBE_TIER_DIR="+t.TempDir())})
			place.ReaderEnv = append(place.ReaderEnv, "SCRIBE_ENDPOINT="+s.URL(""))
			place.WantExit(t, 1, "no entries", "backup", place.URL)
			s.Fill("one")
			s.Evict()
			values := s.Fill("two")
			place.KillHalfWay(t, s)
			place.WantExit(t, 1, "no completed backup", "restore", place.URL, t.TempDir())
			there := len(place.SegmentNames(t))

			keys := e2e.Protect(t, s)
			place.WantExit(t, 1, "key", "backup", place.URL)
			place.ReaderEnv = append(place.ReaderEnv, "SCRIBE_KEY_FROM="+keys.File("alice"))
			copies := func(want int, flags ...string) e2e.BackupReport {
				t.Helper()
				r := place.RunJSON(t, append([]string{"backup", place.URL}, flags...)...)
				if r.Copied != want || !r.Signed {
					t.Fatalf("%+v, want %d copied and a signature", r, want)
				}
				return r
			}
			s.Seal()
			copies(len(s.Segments()) + 1 - there) // and one with the record of the last
			copies(0)
			s.Del("k001")
			copies(2)

			dir, names := t.TempDir(), place.SegmentNames(t)
			place.Replace(t, names[1], nil)
			place.WantExit(t, 5, names[1], "restore", place.URL, dir)
			if code, _, errs := e2e.Run(t, nil, "scribe-node", "--data-dir", dir, "--listen", "127.0.0.1:0", "--raft-listen", "127.0.0.1:0"); code != 1 {
				t.Fatalf("start on a partial restore: exit status %d, %s", code, errs)
			}
			copies(1)
			place.Restore(t, dir, copies(0, "--recheck"))
			place.WantExit(t, 1, "already contains a ledger", "restore", place.URL, dir)

			r := e2e.Start(t, e2e.Options{Dir: dir})
			r.Get("/v1/kv/large").WantStatus(401)
			r.Key.Store(s.Key.Load())
			r.Get("/v1/kv/large").WantBody(values["large"])
			r.Get("/v1/kv/k001").WantStatus(404)
		})
	}
}

// TestBackupLifecycle prunes and repairs a backup, then extends it from a ledger restored from it.
// The backup must reject any other history.
func TestBackupLifecycle(t *testing.T) {
	place := testBuckets(t)["dir"]
	folder := strings.TrimPrefix(place.URL, "dir:")
	of := func(s *e2e.Process, flags ...string) []string {
		return append([]string{"backup", place.URL, "--endpoint", s.URL("")}, flags...)
	}
	s := e2e.Start(t, e2e.Options{Env: e2e.SmallFiles()})
	values := s.Fill("one")
	place.RunJSON(t, of(s)...)
	s.Do("POST", "/v1/admin/compact?full=1", nil).WantStatus(200)
	e2e.Eventually(t, func() string {
		if r := place.RunJSON(t, of(s, "--prune-after", "1ms")...); len(place.SegmentNames(t)) != r.Segments {
			return "compacted segments are still in the backup"
		}
		return ""
	})
	if out, err := s.Shell("printf rotten | dd conv=notrunc bs=1 seek=999 of=" + filepath.Join(folder, place.SegmentNames(t)[0])); err != nil {
		t.Fatal(out, err)
	}
	dir := t.TempDir()
	place.WantExit(t, 5, "segments/", "restore", place.URL, dir)
	last := place.RunJSON(t, of(s, "--recheck")...)
	if out, err := s.Shell("! grep -rl PRIVATE+KEY " + folder + " && grep -rq PRIVATE+KEY " + s.Dir); err != nil {
		t.Errorf("the signing key must be in the data directory but not in the backup: %v %s", err, out)
	}

	before := e2e.FingerprintDir(t, folder)
	place.Restore(t, dir, last)
	r := e2e.Start(t, e2e.Options{Dir: dir, Env: e2e.NoCompaction()})
	r.Get("/v1/kv/large").WantBody(values["large"])
	r.Put("who", "the restored one")
	r.Seal()
	r.Publish()
	e2e.Start(t, e2e.Options{Args: []string{"--restore-from", folder}}).CheckValues(values)
	other := e2e.Start(t, e2e.Options{})
	other.Put("who", "another")
	place.WantExit(t, 1, "is the archive of ledger", of(other)...)
	place.WantExit(t, 1, "cold tier", "backup", filepath.Join(dir, "cold"), "--endpoint", r.URL(""))
	if !maps.Equal(before, e2e.FingerprintDir(t, folder)) {
		t.Fatal("the backup has changed")
	}

	s.Stop()
	if place.WantExit(t, 1, "--take-over", of(r)...); !maps.Equal(before, e2e.FingerprintDir(t, folder)) {
		t.Fatal("a restored ledger changed the backup of a stopped owner")
	}
	if next := place.RunJSON(t, of(r, "--take-over")...); next.Copied != 2 {
		t.Errorf("extending the backup from the restored ledger: %+v", next)
	}
	before = e2e.FingerprintDir(t, folder)
	s = e2e.Start(t, e2e.Options{Dir: s.Dir, Env: e2e.SmallFiles()})
	s.Fill("two")
	if place.WantExit(t, 1, "diverged", of(s)...); !maps.Equal(before, e2e.FingerprintDir(t, folder)) {
		t.Fatal("a diverged ledger changed the backup")
	}
	place.RunJSON(t, "fsck", "--bucket", place.URL)
}
