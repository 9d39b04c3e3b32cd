package node

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestCrashDuringFirstStart kills the process, and cuts the power, before each sync of a first
// start. The ledger is still new afterwards, so it needs no confirmation of an upgrade.
func TestCrashDuringFirstStart(t *testing.T) {
	start := func(t *testing.T, fsys vfs.FS) {
		opts := testOptions(fsys)
		opts.Heartbeat = time.Millisecond
		n := openNode(t, opts)
		testkit.Await(t, "the level has risen", func() bool { return n.Status().Level > 0 })
		if got := n.Status().Level; got != identity.Level {
			t.Errorf("the level is %d, want %d", got, identity.Level)
		}
		testkit.NoError(t, n.Close())
	}
	type crash struct {
		name string
		disk *vfs.Mem
	}
	var mu sync.Mutex
	var crashes []crash
	disk := vfs.NewMem()
	start(t, vfs.NewInject(disk, func(op vfs.Op) vfs.Decision {
		if slices.Contains([]vfs.OpKind{vfs.OpSync, vfs.OpSyncDir, vfs.OpMapSync}, op.Kind) {
			mu.Lock()
			defer mu.Unlock()
			for _, keep := range []vfs.Keep{vfs.KeepNone, vfs.KeepAll} {
				crashes = append(crashes, crash{fmt.Sprint(op, ", keep ", keep), disk.CrashClone(vfs.CrashOptions{Keep: keep})})
			}
		}
		return vfs.Decision{}
	}))
	for _, c := range crashes {
		t.Run(c.name, func(t *testing.T) { start(t, c.disk) })
	}
}
