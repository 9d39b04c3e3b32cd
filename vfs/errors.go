package vfs

import (
	"errors"
	"syscall"
)

// ErrInjected is the default error for failures injected by Inject.
var ErrInjected = errors.New("vfs: injected failure")

// ErrTooLarge is returned by ReadFile for a file that exceeds the limit.
var ErrTooLarge = errors.New("vfs: file is too large")

// ErrReserved indicates that an operation was not attempted because it would use space reserved for
// another purpose.
var ErrReserved = errors.New("vfs: the space is reserved")

// ErrUnknownSpace is returned by Space for a file system that reports a total size of 0, such as a
// tmpfs without a limit. Its figure for the free space means nothing.
var ErrUnknownSpace = errors.New("vfs: the file system does not report its size")

// IsNoSpace reports whether err means that the disk, the quota or the maximum file size is
// exhausted. The call may succeed once space is freed.
func IsNoSpace(err error) bool {
	return IsExhausted(err) || errors.Is(err, syscall.EFBIG) || errors.Is(err, ErrReserved)
}

// IsExhausted reports whether err means that the disk or a quota is full. Unlike IsNoSpace, it
// excludes the limit on one file's size and the caller's own reserve, which say nothing about that.
func IsExhausted(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// IsNoDescriptor reports whether err means that the process or system is out of file descriptors.
// Nothing was opened, read, written or synced, so the call may be retried, even if it was a
// SyncDir.
func IsNoDescriptor(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// IsShortage reports whether err is a temporary lack of space or file descriptors.
func IsShortage(err error) bool { return IsNoSpace(err) || IsNoDescriptor(err) }

// IsDiskError reports whether err is an I/O error or means that the file system is read-only.
func IsDiskError(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EROFS)
}

// IsNotDir reports whether err means that a component of the path is not a directory.
func IsNotDir(err error) bool { return errors.Is(err, syscall.ENOTDIR) }

// IsCorrupt reports whether err is or wraps a *CorruptError.
func IsCorrupt(err error) bool { return errors.As(err, new(*CorruptError)) }
