//go:build unix

package main

import (
	"os"
	"syscall"
)

// openStderr returns standard error as a file whose writes fail, and do not end the process, once
// its reader has exited. Go raises SIGPIPE only for the descriptors 1 and 2, so a duplicate suffices.
// Ignoring the signal, as the node does, would also change how `scribe watch | head` ends.
func openStderr() *os.File {
	fd, err := syscall.Dup(syscall.Stderr)
	if err != nil {
		return os.Stderr // The process has no free descriptor, which the command will report.
	}
	syscall.CloseOnExec(fd)
	return os.NewFile(uintptr(fd), os.Stderr.Name())
}
