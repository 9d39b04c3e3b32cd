package wiring

import (
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestStoreOnDataDisk(t *testing.T) {
	root := t.TempDir()
	beside, err := objstore.NewDir(vfs.OS{}, filepath.Join(root, "archive"), objstore.DirOptions{})
	testkit.NoError(t, err)
	isOnDataDisk := Locate(root).IsOnDataDisk
	for store, want := range map[string]bool{
		beside.Name():                        true,
		"dir:/dev":                           false,
		"dir:" + filepath.Join(root, "none"): false,
		"s3://bucket" + root:                 false,
	} {
		if got := isOnDataDisk(store); got != want {
			t.Errorf("isOnDataDisk(%q) = %v, want %v", store, got, want)
		}
	}
}

func TestOnlyPermanentAdaptersCount(t *testing.T) {
	interfaces := fstest.MapFS{"eth0/device/vendor": {}, "wlan0/device/vendor": {}}
	for name, assignment := range map[string]string{"eth0": "0", "wlan0": "1", "lo": "0", "veth1": "3"} {
		interfaces[name+"/addr_assign_type"] = &fstest.MapFile{Data: []byte(assignment + "\n")}
		interfaces[name+"/address"] = &fstest.MapFile{Data: []byte("of " + name + "\n")}
	}
	if got := adapters(interfaces); !slices.Equal(got, []string{"of eth0"}) {
		t.Errorf("adapters = %q", got)
	}
}
