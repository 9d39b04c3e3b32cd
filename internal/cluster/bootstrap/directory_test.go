package bootstrap

import (
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// The instance ID and the agreement survive power loss.
func TestDirectoryIsDurable(t *testing.T) {
	disk, p := vfs.NewMem(), planOf(3)
	drawn := uint64(0)
	open := func() *Directory {
		t.Helper()
		disk = disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
		d, err := OpenDirectory(disk, "data", p, 1, func() uint64 { drawn++; return drawn })
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	if first, again := open().State(), open().State(); first.Instance == 0 || first.Instance != again.Instance {
		t.Errorf("it was %d, and is %d now", first.Instance, again.Instance)
	}
	step, err := open().Next(map[uint64]Response{2: {Instance: 12, Cluster: p.ID()}, 3: {Instance: 13, Cluster: p.ID()}})
	if err != nil || step.Record != nil || len(step.Waits) != 2 {
		t.Errorf("%+v, %v", step, err)
	}
	if got := open().State().Agreed; !slices.Equal(got, []uint64{1, 12, 13}) {
		t.Errorf("it has agreed to %v", got)
	}
}
