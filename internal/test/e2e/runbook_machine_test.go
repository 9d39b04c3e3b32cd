//go:build runbook

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The drills in this file cover the parts of "docs/runbook.md" that need root or a special build.
// Run them with make runbook.

func TestRunbookFullDisk(t *testing.T) {
	disk := mountSmallDisk(t, "64m")
	c := newCluster(t, clusterOptions{env: append(sharedDirStore(t), "SCRIBE_STORAGE_DISK_RESERVE_BYTES=20MiB", "SCRIBE_STORAGE_KEEP_LOG_BYTES=0")})
	full := c.nodes[0]
	full.dir = disk.outside("data")
	c.startAll()
	c.awaitReady(c.nodes...)
	for i := range 24 {
		full.put(fmt.Sprint("k", i), string(noise(512<<10, fmt.Sprint(i))))
	}
	full.seal()
	disk.consume(t, 34<<20) // with 12 MiB of segments, less than the reserve is left
	c.runbook("full-disk", "A full disk", 0, full).run()
	full.put("after", "x")
	full.get("/v1/kv/k0").wantStatus(200)
}

// buildWithWrongClock builds a scribe-node whose clock is an hour ahead while a file exists.
// libfaketime has no effect on Go binaries.
func buildWithWrongClock(t *testing.T) (programs, file string) {
	dir := t.TempDir()
	file = filepath.Join(dir, "wrong")
	source := readFiles(t, "cmd/scribe-node/options.go")["cmd/scribe-node/options.go"]
	writeFiles(t, dir, map[string]string{
		"wrong":      "",
		"options.go": strings.Replace(source, "return opts", "opts.Wall = wrongClock; return opts", 1),
		"clock.go": fmt.Sprintf(`package main; import ("os"; "time")
			func wrongClock() time.Time { if _, err := os.Stat(%q); err == nil { return time.Now().Add(time.Hour) }; return time.Now() }`, file),
		"overlay": fmt.Sprintf(`{"Replace":{"cmd/scribe-node/options.go":%q,"cmd/scribe-node/wrongclock.go":%q}}`, dir+"/options.go", dir+"/clock.go"),
	})
	build := exec.Command("go", "build", "-C", "../../..", "-overlay", dir+"/overlay", "-o", dir+"/", "./cmd/scribe-node")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir, file
}

func TestRunbookWrongClock(t *testing.T) {
	c := formCluster(t, clusterOptions{env: smallFiles()})
	wrong := c.nodes[2]
	programs, file := buildWithWrongClock(t)
	wrong.stop()
	c.leader(c.nodes[:2]...)
	wrong.binDir = programs
	wrong.start()
	r := c.runbook("wrong-clock", "A wrong clock", 0, wrong)
	r.setClock = func() {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	r.run()
}

func TestRunbookWrongOwner(t *testing.T) {
	s := start(t, options{env: smallFiles()})
	s.stop()
	if err := os.Chown(s.dir, 12345, -1); err != nil {
		t.Fatal(err)
	}
	repair := "chown -R 12345 " + s.dir + "/"
	if out := awaitDiagnosis(t, "A node does not start", "--endpoint", s.addr, "--data-dir", s.dir); !strings.Contains(out, repair) {
		t.Fatal(out)
	}
	if out, err := s.shell(repair); err != nil {
		t.Fatal(err, out)
	}
	awaitDiagnosis(t, "A member is down", "--endpoint", s.addr, "--data-dir", s.dir)
}
