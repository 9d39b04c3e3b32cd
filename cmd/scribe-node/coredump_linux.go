package main

import (
	"bytes"
	"os"

	"golang.org/x/sys/unix"
)

// disableCoreDumps keeps the kernel from handing the process's memory to a file or a program.
//
// Linux ignores a size limit of 0 if kernel.core_pattern is a pipe, but skips the dump at a limit of
// exactly 1, which is also too small for a file. Unlike a process that is not dumpable, a process with
// that limit can still be inspected by its own user, as with lsof or perf.
func disableCoreDumps() error {
	pattern, err := os.ReadFile("/proc/sys/kernel/core_pattern")
	mayUseSocket := err != nil || bytes.HasPrefix(pattern, []byte("@")) // no limit applies to a socket
	if !mayUseSocket && unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{Cur: 1, Max: 1}) == nil {
		return nil
	}
	// A hard limit of 0 also leads here, because the process may not raise it.
	return unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0)
}
