//go:build unix

package userfile

import (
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

// assign gives a new file to o, unless o is nil.
func (o *owner) assign(f *os.File) error {
	if o == nil {
		return nil
	}
	err := f.Chown(o.uid, o.gid)
	if err == nil {
		return nil
	}
	// Some file systems and containers forbid the call. That matters only if the user would change.
	info, statErr := f.Stat()
	if statErr == nil && ownerToKeep(info).uid == o.uid {
		return nil
	}
	return fmt.Errorf("cannot keep user %d as the owner: %w; run as that user", o.uid, err)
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
