//go:build !unix && !windows

package userfile

import "os"

// Package vfs does not support systems such as WebAssembly, but the client does.

func syncFile(f *os.File) error { return f.Sync() }

func syncName(string) error { return nil }
