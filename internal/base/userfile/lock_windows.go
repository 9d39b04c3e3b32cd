package userfile

import (
	"io"

	"github.com/scribe-ledger/scribe/vfs"
)

// TryLock takes the exclusive lock on FILE.lock, or returns vfs.ErrLocked.
func (t Target) TryLock() (io.Closer, error) { return vfs.NewOS().Lock(t.Path + ".lock") }
