package main

import (
	"fmt"
	"io"
	"os"

	"github.com/DeRuina/timberjack"
)

// The rotation of the audit file and of the read log.
const (
	auditFileMB = 100 // size at which a file is rotated
	auditFiles  = 10  // rotated files to keep
)

// openRotated opens a file that is rotated at sizeMB, and makes it private, regardless of who created it.
func openRotated(name string, sizeMB int) (io.WriteCloser, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file and cannot be rotated", name)
	}
	if err := touchFile(name); err != nil {
		return nil, err
	}
	if err := os.Chmod(name, 0o600); err != nil {
		return nil, err
	}
	return &timberjack.Logger{Filename: name, MaxSize: sizeMB, MaxBackups: auditFiles, Compression: "gzip", FileMode: 0o600}, nil
}
