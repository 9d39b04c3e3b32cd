//go:build unix

package userfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// ownerToKeep returns the owner of a file if the process runs as root, and otherwise nil.
func ownerToKeep(info fs.FileInfo) *owner {
	if os.Geteuid() != 0 {
		return nil
	}
	stat := info.Sys().(*syscall.Stat_t)
	return &owner{int(stat.Uid), int(stat.Gid)}
}

// rootOpenFlags keeps root from following a link that Resolve has not checked.
func rootOpenFlags() int {
	if os.Geteuid() != 0 {
		return 0
	}
	return syscall.O_NOFOLLOW
}

// assign gives a new file to o, unless o is nil or the system forbids that.
func (o *owner) assign(f *os.File) error {
	if o == nil {
		return nil
	}

	// Some systems reject even a call that changes nothing.
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if stat := info.Sys().(*syscall.Stat_t); *o == (owner{int(stat.Uid), int(stat.Gid)}) {
		return nil
	}

	err = f.Chown(o.uid, o.gid)
	// Root lacks this privilege in many containers and on some file systems. It is then a user like any other.
	isUnprivileged := errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported)
	if err == nil || isUnprivileged {
		return nil
	}
	return fmt.Errorf("cannot keep user %d as the owner: %w", o.uid, err)
}

// adopt is assign for a file that may have existed. It never gives away a file that has content or
// another name.
func (o *owner) adopt(f *os.File) error {
	if o == nil || o.uid == 0 {
		return nil
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	stat := info.Sys().(*syscall.Stat_t)
	isNew := stat.Uid == 0 && stat.Nlink == 1 && info.Size() == 0
	if !isNew {
		return nil
	}
	return o.assign(f)
}
