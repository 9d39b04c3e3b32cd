package vfs

import (
	"errors"
	"syscall"
)

// ClassifyReadError converts a device error (EIO, most likely a bad sector) from reading file at
// off into a *CorruptError, because unreadable bytes are as bad as wrong ones. It returns other
// errors unchanged.
func ClassifyReadError(file string, off int64, err error) error {
	if !errors.Is(err, syscall.EIO) || errors.As(err, new(*CorruptError)) {
		return err
	}
	return &CorruptError{File: file, Offset: off, Reason: "I/O error while reading the bytes at this offset: " + err.Error()}
}
