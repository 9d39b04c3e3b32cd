//go:build !linux

package main

import "golang.org/x/sys/unix"

// disableCoreDumps keeps the kernel from writing the process's memory to a file.
func disableCoreDumps() error { return unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}) }
