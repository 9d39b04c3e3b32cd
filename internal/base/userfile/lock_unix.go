//go:build unix

package userfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/scribe-ledger/scribe/vfs"
)

// TryLock takes the exclusive lock on FILE.lock, or returns vfs.ErrLocked. Unlike vfs.OS.Lock, it
// opens the file by the rules of OpenSibling.
func (t Target) TryLock() (io.Closer, error) {
	f, err := t.OpenSibling(".lock", os.O_RDWR|os.O_CREATE)
	if err != nil {
		return nil, err
	}
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if err == nil {
		return f, nil
	}
	_ = f.Close() // Nothing was written.
	if errors.Is(err, syscall.EWOULDBLOCK) || errors.Is(err, syscall.EINTR) {
		return nil, vfs.ErrLocked
	}
	return nil, fmt.Errorf("cannot lock %s: %w; keep the file on a file system with locks", f.Name(), err)
}
