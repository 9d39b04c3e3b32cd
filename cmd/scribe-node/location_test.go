package main

import (
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestStoreOnDataDisk(t *testing.T) {
	root := t.TempDir()
	beside, err := objstore.NewDir(vfs.OS{}, filepath.Join(root, "archive"), objstore.DirOptions{})
	testkit.NoError(t, err)
	p := &process{config: config.Default()}
	l := p.locationOptions(&node.Options{FS: vfs.OS{}, Dir: filepath.Join(root, "data")})
	for store, want := range map[string]bool{
		beside.Name():                        true,
		"dir:/dev":                           false,
		"dir:" + filepath.Join(root, "none"): false,
		"s3://bucket" + root:                 false,
	} {
		if got := l.IsOnDataDisk(store); got != want {
			t.Errorf("IsOnDataDisk(%q) = %v, want %v", store, got, want)
		}
	}
}
