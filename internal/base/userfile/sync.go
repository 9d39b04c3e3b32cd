//go:build unix || windows

package userfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/scribe-ledger/scribe/vfs"
)

func syncFile(f *os.File) error { return vfs.SyncFile(f) }

// syncName makes the name of a synced file durable, as far as its directory allows.
func syncName(path string) error {
	if dir, err := filepath.EvalSymlinks(directoryOf(path)); err == nil {
		path = filepath.Join(dir, filepath.Base(path)) // SyncName cleans the path.
	}
	err := vfs.SyncName(vfs.Portable(vfs.NewOS()), filepath.ToSlash(path))
	if errors.Is(err, fs.ErrPermission) {
		// A directory for deliveries can be written but not opened.
		return nil
	}
	return err
}
