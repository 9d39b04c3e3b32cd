package vfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// The features that a file system may lack. The system's own errors for them, such as "invalid
// argument", name neither the feature nor the file system.
var (
	errNoLinks    = errors.New("the file system does not support hard links, or does not permit them")
	errNoDirSync  = errors.New("the file system does not support directory sync")
	errNoFileSync = errors.New("the file system does not support file sync")
	errNoLocks    = errors.New("the file system does not support file locks")
)

// IsUnsupported reports whether err means that the file system lacks a feature.
func IsUnsupported(err error) bool {
	return errors.Is(err, errNoLinks) || errors.Is(err, errNoDirSync) || errors.Is(err, errNoFileSync) ||
		errors.Is(err, errNoLocks)
}

// isUnimplemented reports whether a call with valid arguments failed because the file system does
// not implement it. That is never the case for an I/O error.
func isUnimplemented(err error) bool {
	return errors.Is(err, errors.ErrUnsupported) || errors.Is(err, errInvalidCall)
}

// lacksLinks reports whether a link to a file of this process failed because the file system has no
// hard links. exFAT reports that as EPERM, and some SMB servers as EACCES.
func lacksLinks(err error) bool { return isUnimplemented(err) || errors.Is(err, fs.ErrPermission) }

// lacksLocks reports whether a lock failed because the file system has no locks.
func lacksLocks(err error) bool { return isUnimplemented(err) || errors.Is(err, syscall.ENOLCK) }

// nameFeature adds the error feature to err if isLacking(err), and otherwise returns err.
func nameFeature(err error, isLacking func(error) bool, feature error) error {
	if !isLacking(err) {
		return err
	}
	return fmt.Errorf("%w: %w", feature, err)
}

// SyncFile is f.Sync with an error that names the feature if the file system lacks it.
func SyncFile(f *os.File) error { return nameFeature(f.Sync(), isUnimplemented, errNoFileSync) }
