package wiring

import (
	"path/filepath"
	"testing"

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
