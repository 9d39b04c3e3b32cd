package docs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// The drills in this file cover the parts of "docs/runbook.md" that need no privileges.

func TestRunbookCorruptDisk(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles()})
	for i := range 20 {
		c.Nodes[2].Put(fmt.Sprint("k", i), string(e2e.Noise(1<<10, "v")))
	}
	victim := c.Nodes[2]
	victim.Stop()
	e2e.AwaitDiagnosis(t, "A member is down", "--endpoint", c.Nodes[0].Addr, "--data-dir", victim.Dir)
	e2e.FlipBit(t, e2e.GlobFiles(t, victim.Dir, "wal/0*.log")[0], 200)
	if victim.Start(); victim.Wait() != 1 {
		t.Fatal("the node started with a corrupt log")
	}
	c.Runbook("damaged-disk", "A damaged disk", 0, victim).Run()
	c.AwaitMembers(c.Nodes, c.Nodes...)
	victim.Get("/v1/kv/k19").WantStatus(200)
}

func TestRunbookStoreUnavailable(t *testing.T) {
	store := filepath.Join(t.TempDir(), "store")
	folder := t.TempDir()
	mount := func(target string) {
		if err := errors.Join(os.Symlink(target, store+".new"), os.Rename(store+".new", store)); err != nil {
			t.Fatal(err)
		}
	}
	mount(folder)
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: append(e2e.SmallFiles(), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_INTERVAL=50ms", "SCRIBE_TIER_POLICY_MIN_AGE=0")})
	first := c.Nodes[0]
	first.Put("before", "v")
	first.Seal()
	first.Publish()
	mount(store + ".away")
	first.Put("meanwhile", "v")
	first.Seal()
	c.Runbook("store-away", "The store is away", 0, first).Run()
	mount(folder)
	c.Runbook("store-back", "", 0, first).Run()
	if code, out, stderr := e2e.Run(t, nil, "scribe", "get", "meanwhile", "--bucket", store); code != 0 {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
}
