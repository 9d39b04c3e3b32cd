package node

import (
	"context"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestManifestSyncedBeforeLogIsTrimmed covers a rename that a process made but did not sync. The
// next process sees it, but a power failure can still undo it, so nothing that depends on the
// rename may become durable first.
func TestManifestSyncedBeforeLogIsTrimmed(t *testing.T) {
	fsys := vfs.NewMem()
	openNode(t, testOptions(fsys)).Close()

	// The first process renames the new manifest and exits before it has synced the directory.
	renamed, inPlace := make(chan struct{}), false
	opts := testOptions(vfs.NewInject(fsys, func(op vfs.Op) vfs.Decision { // calls are serialized
		switch {
		case op.Kind == vfs.OpRename && op.NewName == "data/MANIFEST":
			if !inPlace {
				close(renamed)
			}
			inPlace = true
		case op.Kind == vfs.OpSyncDir && op.Name == "data" && inPlace:
			return vfs.Decision{Err: vfs.ErrInjected}
		}
		return vfs.Decision{}
	}))
	opts.Ledger.SealBytes = 64 << 20
	n := openNode(t, opts)
	value := strings.Repeat("x", 64<<10)
	for range 16 {
		if _, err := n.Write(context.Background(), put("key", value)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := n.submitter.submit(context.Background(), newProposal(ledger.SealNow())); err != nil {
		t.Fatal(err)
	}
	<-renamed
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}

	// The second process reads the manifest and removes the log files that it covers.
	trimmed := make(chan struct{})
	var once sync.Once
	opts.FS = vfs.NewInject(fsys, vfs.OnOp(func(op vfs.Op) {
		if (op.Kind == vfs.OpRename || op.Kind == vfs.OpRemove) && path.Base(op.Name) == "0000000000000001.log" {
			once.Do(func() { close(trimmed) })
		}
	}))
	n = openNode(t, opts)
	<-trimmed
	expectAfterPowerCut(t, fsys, n)
}

// expectAfterPowerCut closes n and checks that the durable state contains the same ledger.
func expectAfterPowerCut(t *testing.T, fsys *vfs.Mem, n *Node) {
	t.Helper()
	size, root := n.Ledger().Root()
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	n = openNode(t, testOptions(fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})))
	if err := n.Barrier(context.Background()); err != nil {
		t.Fatal(err)
	}
	if gotSize, gotRoot := n.Ledger().Root(); gotSize != size || gotRoot != root {
		t.Fatalf("after a power cut the ledger has %d entries with root %v; it had %d with %v", gotSize, gotRoot, size, root)
	}
}
