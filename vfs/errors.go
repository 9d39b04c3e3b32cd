package vfs

import (
	"errors"
	"syscall"
)

// ErrInjected is the cause of a failure that Inject made up and was given no other error for.
var ErrInjected = errors.New("vfs: injected failure")

// ErrTooLarge is returned by ReadFile for a file over its limit.
var ErrTooLarge = errors.New("vfs: file is too large")

// ErrReserved is the cause of what was not even tried because it would take space that is set aside for something else.
var ErrReserved = errors.New("vfs: the space is reserved")

// IsNoSpace says whether err means that the disk, the quota or the largest file size is exhausted: the call may succeed
// once space is made, and nothing else is wrong.
func IsNoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EFBIG) ||
		errors.Is(err, ErrReserved)
}

// IsNoDescriptor says whether err means that the process or the system has no file descriptor left. Nothing was opened, so nothing was
// read, written or synced: the call may be repeated, a SyncDir too.
func IsNoDescriptor(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// IsShortage says whether err is a want of space or of file descriptors. Both are waited out.
func IsShortage(err error) bool { return IsNoSpace(err) || IsNoDescriptor(err) }

// IsNotDir says whether err means that the path leads through a file as though it were a directory.
func IsNotDir(err error) bool { return errors.Is(err, syscall.ENOTDIR) }

// IsCorrupt says whether err tells of damaged data.
func IsCorrupt(err error) bool { return errors.As(err, new(*CorruptError)) }
