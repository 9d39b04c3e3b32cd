//go:build runbook

package docs

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// The drills in this file cover the parts of "docs/runbook.md" that need root or a special build.
// Run them with make runbook.

func TestRunbookFullDisk(t *testing.T) {
	disk := e2e.MountSmallDisk(t, "64m")
	c := e2e.NewCluster(t, e2e.ClusterOptions{Env: append(e2e.SharedDirStore(t), "SCRIBE_STORAGE_DISK_RESERVE_BYTES=20MiB", "SCRIBE_STORAGE_KEEP_LOG_BYTES=0")})
	full := c.Nodes[0]
	full.Dir = disk.Outside("data")
	c.StartAll()
	c.AwaitReady(c.Nodes...)
	for i := range 24 {
		full.Put(fmt.Sprint("k", i), string(e2e.Noise(512<<10, fmt.Sprint(i))))
	}
	full.Seal()
	// The node evicts its 12 MiB of segments by itself. The disk must then still be full, or the incident
	// could end before the operator arrives.
	disk.Consume(t, 44<<20)
	drill := c.Runbook("full-disk", "A full disk", 0, full)
	drill.DeleteFiles = func() { disk.Consume(t, 34<<20) }
	drill.Run()
	full.Put("after", "x")
	full.Get("/v1/kv/k0").WantStatus(200)
}

func TestRunbookWrongClock(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles()})
	wrong := c.Nodes[2]
	clock := e2e.BuildWithClock(t)
	clock.SetOffset(time.Hour)
	wrong.Stop()
	c.Leader(c.Nodes[:2]...)
	wrong.BinDir = clock.BinDir
	wrong.Start()
	r := c.Runbook("wrong-clock", "A wrong clock", 0, wrong)
	r.SetClock = func() { clock.SetOffset(0) }
	r.Run()
}

func TestRunbookWrongOwner(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Env: e2e.SmallFiles()})
	s.Stop()
	if err := os.Chown(s.Dir, 12345, -1); err != nil {
		t.Fatal(err)
	}
	repair := "chown -R 12345 " + s.Dir + "/"
	if out := e2e.AwaitDiagnosis(t, "A node does not start", "--endpoint", s.Addr, "--data-dir", s.Dir); !strings.Contains(out, repair) {
		t.Fatal(out)
	}
	if out, err := s.Shell(repair); err != nil {
		t.Fatal(err, out)
	}
	e2e.AwaitDiagnosis(t, "A member is down", "--endpoint", s.Addr, "--data-dir", s.Dir)
}
