package node

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// TestDirectoryIsLocked checks that a second node cannot open a data directory until the first has
// closed it.
func TestDirectoryIsLocked(t *testing.T) {
	for _, fsys := range []vfs.FS{vfs.NewMem(), vfs.NewOS()} {
		opts := testOptions(fsys)
		opts.Dir = t.TempDir()
		n := openNode(t, opts)
		if _, err := Open(opts); !errors.Is(err, vfs.ErrLocked) {
			t.Errorf("second Open: got %v, want ErrLocked", err)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		openNode(t, opts)
	}
}
