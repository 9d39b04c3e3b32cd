package node

import (
	"path"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// TestDirectoryIsMarkedFirst checks that nothing of a feature level is written before IDENTITY
// records that level.
func TestDirectoryIsMarkedFirst(t *testing.T) {
	mem := vfs.NewMem()
	opts := testOptions(vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
		if op.Kind == vfs.OpRename && path.Base(op.NewName) == identityName {
			if _, err := mem.Stat(op.NewName); err == nil { // the file is being replaced
				return vfs.Decision{Err: vfs.ErrInjected}
			}
		}
		return vfs.Decision{}
	}))
	opts.Manual = true
	n, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; n.Err() == nil; i++ {
		if i == 1000 {
			t.Fatal("the node never tried to raise the level")
		}
		_ = n.Driver().Tick() // errors are checked through Err
		_, _ = AllSteps().Without("flush", "compact", "fetch", "serve", "tier", "sign", "backfill", "scrub").Run(n)
	}
	if err := n.Close(); err != nil {
		t.Log(err)
	}
	opts.FS = mem
	if n, err = Open(opts); err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if st := n.Status(); st.Level != 0 {
		t.Errorf("the log has level %d although IDENTITY could not be written", st.Level)
	}
}
