package node

import (
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// TestSpaceUnknown checks that a file system that does not report its free space is used until it
// is full.
func TestSpaceUnknown(t *testing.T) {
	fsys := vfs.NewInject(vfs.NewMem(), func(op vfs.Op) vfs.Decision {
		if op.Kind == vfs.OpSpace {
			return vfs.Decision{Err: vfs.ErrInjected}
		}
		return vfs.Decision{}
	})
	n := openNode(t, testOptions(fsys))
	if _, err := n.Write(t.Context(), put("key", "value")); err != nil {
		t.Fatal(err)
	}
}
