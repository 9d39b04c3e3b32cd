package ledger

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// TestNoFlushAfterFailedInstall fails an installation at its last step, after the new manifest is
// in place. The flusher, which is still running, must not overwrite it with the old state's
// manifest.
func TestNoFlushAfterFailedInstall(t *testing.T) {
	c, leader, follower := newPair(t, 3, 1, nil)
	opts, mem, failing := follower.l.opts, follower.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}), false
	opts.FS = vfs.NewInject(mem, func(op vfs.Op) (d vfs.Decision) {
		if failing && op.Kind == vfs.OpSyncDir && op.Name == follower.l.dir.incomingDir() {
			d.Err = vfs.ErrInjected
		}
		return d
	})
	l, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	// the second segment waits for its flush
	for len(l.peekView().sealed) == 0 || l.peekView().sealed[0].recorded == nil {
		mustApply(t, l, l.AppliedIndex()+1, c.log[l.AppliedIndex()])
	}
	s := stage(t, leader.l, l, StageOptions{})
	defer s.Close()
	copyAll(t, leader.l, s)
	failing = true
	if err := l.Install(s); !errors.Is(err, vfs.ErrInjected) {
		t.Fatalf("the installation: %v", err)
	}
	c.flush(l)
	next := (&replica{mem: mem, l: l}).reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll})
	if got, want := next.l.NextSeq(), leader.l.Manifest().TreeSize; got != want {
		t.Fatalf("the next start has %d entries, and the snapshot had %d", got, want)
	}
}
