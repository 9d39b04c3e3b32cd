package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/scribe-ledger/scribe/internal/security/readlog"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

// openReadLog opens access.read_log_file. It returns nil if that is empty, and a *config.Error if the
// file cannot be used.
func (p *process) openReadLog() (*readlog.Writer, error) {
	name := p.config.Access.ReadLogFile
	if name == "" {
		return nil, nil
	}
	if err := checkReadLogIsSeparate(p.config); err != nil {
		return nil, err
	}
	w, err := readlog.NewWriter(readlog.Options{Name: name, Logger: p.logs.Logger, Registerer: p.registry,
		Open: func() (io.WriteCloser, error) { return openRotated(name, auditFileMB) }})
	if err != nil {
		return nil, &config.Error{Source: "configuration", Key: "access.read_log_file",
			Problem: fmt.Sprintf("cannot be written: %v; specify a writable file, or leave it empty to disable the read log", err)}
	}
	return w, nil
}

// checkReadLogIsSeparate rejects a file that two logs would rotate.
func checkReadLogIsSeparate(c config.Config) error {
	name := c.Access.ReadLogFile
	if isSameFile(name, c.Access.AuditFile) || isSameFile(name, c.Log.File) {
		return &config.Error{Source: "configuration", Key: "access.read_log_file",
			Problem: "is also access.audit_file or log.file; specify a separate file"}
	}
	return nil
}

// isSameFile reports whether two settings name one file, which need not exist.
func isSameFile(a, b string) bool {
	if a == "" || b == "" {
		return false
	}
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	if errA != nil || errB != nil {
		return filepath.Clean(a) == filepath.Clean(b)
	}
	return os.SameFile(infoA, infoB)
}

// describeReadLogFault returns the problem of w for /health, or "". w may be nil.
func describeReadLogFault(w *readlog.Writer) string {
	if w == nil {
		return ""
	}
	if err := w.Err(); err != nil {
		return "the read log cannot be written, so reads of values are rejected: " + err.Error()
	}
	return ""
}
