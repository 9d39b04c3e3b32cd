//go:build !unix

package main

import "os"

// openStderr returns standard error. This system has no SIGPIPE, so a reader that exits ends no writer.
func openStderr() *os.File { return os.Stderr }
