package ownership

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestStoreOnDataDisk(t *testing.T) {
	root := t.TempDir()
	beside, err := objstore.NewDir(vfs.OS{}, filepath.Join(root, "archive"), objstore.DirOptions{})
	testkit.NoError(t, err)
	_, isOnDataDisk := Locate(root)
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

func TestMarks(t *testing.T) {
	marks := func(cluster, boot, store string) []Mark {
		h := Host{ClusterID: cluster, Machine: Machine{Boot: boot}, IsOnDataDisk: func(s string) bool { return strings.HasPrefix(s, "dir:") }}
		return h.Marks(store)
	}
	owner := append(marks("a", "k:1:1", "s3://archive"), marks("a", "k:1:1", "dir:/keys")...)
	for name, c := range map[string]struct {
		marks    []Mark
		isShared bool
	}{
		"restarted process":            {marks("a", "k:1:1", ""), true},
		"member on another machine":    {marks("a", "l:1:1", "s3://archive"), true},
		"member on the same machine":   {marks("a", "k:1:2", "dir:/keys"), true},
		"successor with the archive":   {marks("b", "l:1:1", "s3://archive"), true},
		"successor without the stores": {marks("b", "k:1:1", ""), false},
		"copy with its own archive":    {marks("a", "k:1:2", "s3://staging"), false},
		"image of the machine":         {marks("a", "l:1:1", "dir:/keys"), false},
	} {
		if got := slices.ContainsFunc(c.marks, func(m Mark) bool { return slices.Contains(owner, m) }); got != c.isShared {
			t.Errorf("%s shares a mark with the owner: %v", name, got)
		}
	}
}
