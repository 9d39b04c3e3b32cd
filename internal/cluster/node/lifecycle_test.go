package node

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

// A heldFile is a log file that calls hold before each write.
type heldFile struct {
	vfs.File
	hold func()
}

func (f heldFile) WriteAt(p []byte, off int64) (int, error) {
	f.hold()
	return f.File.WriteAt(p, off)
}

// heldFS opens log files as heldFile.
type heldFS struct {
	vfs.FS
	hold func()
}

func (h heldFS) Create(name string) (vfs.File, error) { return h.wrap(name, h.FS.Create) }
func (h heldFS) OpenRW(name string) (vfs.File, error) { return h.wrap(name, h.FS.OpenRW) }

func (h heldFS) wrap(name string, open func(string) (vfs.File, error)) (vfs.File, error) {
	f, err := open(name)
	if err != nil || !strings.Contains(name, "wal") {
		return f, err
	}
	return heldFile{f, h.hold}, nil
}

// TestStepsShowStalledLoop checks that an idle node is in no step, and that a hanging disk write
// keeps the log writer in one.
func TestStepsShowStalledLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		entered, release := make(chan struct{}), make(chan struct{})
		n := openNode(t, testOptions(heldFS{vfs.NewMem(), func() {
			if hangs.Swap(false) {
				close(entered)
				<-release
			}
		}}))
		time.Sleep(time.Second)
		synctest.Wait()
		if steps := n.Steps(); len(steps) != 0 || n.steps.raft.count.Load() == 0 || n.steps.applier.count.Load() == 0 {
			t.Errorf("an idle node is in steps %v, or a loop has counted none", steps)
		}
		hangs.Store(true)
		written := make(chan error)
		go func() {
			_, err := n.Write(t.Context(), put("k", "v"))
			written <- err
		}()
		<-entered
		if steps := n.Steps(); steps["log writer"] == 0 {
			t.Errorf("steps during a hanging write: %v", steps)
		}
		close(release)
		if err := <-written; err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if steps := n.Steps(); len(steps) != 0 {
			t.Errorf("after the write the steps are %v", steps)
		}
	})
}
