package datadir

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestCopyOfMovingMember copies a directory after its member has started at a new address, but
// before the cluster has committed that address.
func TestCopyOfMovingMember(t *testing.T) {
	fsys, id := vfs.NewMem(), &identity.Record{ClusterID: "c", NodeID: 1, Instance: 7}
	if err := fsys.MkdirAll("data"); err != nil {
		t.Fatal(err)
	}
	start := func(host, running string, isNew bool) error {
		k := locationKeeper{opts: &Options{FS: fsys, Dir: "data", RaftAddr: host + ":1",
			Location: LocationOptions{ClusterName: "name", Host: host, InstanceAt: func(addr string) uint64 {
				return map[string]uint64{running + ":1": 7}[addr]
			}}}}
		if err := k.check(id); err != nil {
			return err
		}
		k.begin(id, start{isNew: isNew, hasRun: !isNew})
		return nil
	}
	if err := errors.Join(start("old", "", true), start("new", "", false), start("new", "", false)); err != nil {
		t.Fatal(err)
	}
	if copied, ok := errors.AsType[*identity.CopyError](start("copy", "new", false)); !ok || copied.Original != "new:1" {
		t.Errorf("the copy starts with %v", copied)
	}
}
