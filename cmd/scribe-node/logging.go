package main

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"github.com/DeRuina/timberjack"

	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

// logging holds the process's logger, its level, which SIGHUP can change, and the optional log
// file.
type logging struct {
	*slog.Logger
	level  *slog.LevelVar
	file   *logFile
	recent *diag.Recorder // recent lines and the settings, for scribe debug
}

// newLogging sets up logging. It returns a *config.Error if the log file is not writable, because
// later write errors would go unnoticed.
func newLogging(all config.Config, stderr io.Writer) (*logging, error) {
	c := all.Log
	l := &logging{level: new(slog.LevelVar), recent: diag.NewRecorder()}
	l.recordSettings(all)
	l.level.Set(c.SlogLevel())
	out := stderr
	if c.File != "" {
		l.file = &logFile{settings: c}
		if err := l.file.open(); err != nil {
			return nil, &config.Error{Source: "configuration", Key: "log.file",
				Problem: fmt.Sprintf("cannot be written: %v; specify a writable file, or leave it empty to log to standard error", err)}
		}
		out = l.file
	}
	out = io.MultiWriter(l.recent, out) // first, so that it still gets lines when the disk is full
	opts := &slog.HandlerOptions{Level: l.level}
	if c.Format == "json" {
		l.Logger = slog.New(slog.NewJSONHandler(out, opts))
	} else {
		l.Logger = slog.New(slog.NewTextHandler(out, opts))
	}
	return l, nil
}

// recordSettings gives the recorder the effective settings and the secrets to redact.
func (l *logging) recordSettings(c config.Config) {
	l.recent.Configure(c.Shareable(), c.Secrets(os.Environ(), diag.ReadSecrets))
}

func touchFile(name string) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	return f.Close()
}

// reopen switches to a new file after external log rotation.
func (l *logging) reopen() {
	if l.file == nil {
		return
	}
	if err := l.file.open(); err != nil {
		l.Error("cannot reopen log.file; continuing with the old file", "error", err)
	}
}

func (l *logging) Close() error {
	if l.file == nil {
		return nil
	}
	return l.file.out.Close()
}

// logFile is a self-rotating file that can be reopened. One goroutine opens and closes it; Write is
// safe for concurrent use.
type logFile struct {
	settings config.Log

	mu  sync.Mutex // held while writing to or replacing out
	out *timberjack.Logger
}

// open opens the file at the configured path, replacing the current one.
func (f *logFile) open() error {
	c := f.settings
	if err := touchFile(c.File); err != nil {
		return err
	}
	next := &timberjack.Logger{Filename: c.File, MaxSize: c.MaxSizeMB, MaxAge: c.MaxAgeDays, MaxBackups: c.MaxBackups, Compression: "none"}
	if c.Compress {
		next.Compression = "gzip"
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.out != nil {
		_ = f.out.Close() // writes are unbuffered
	}
	f.out = next
	return nil
}

func (f *logFile) Write(line []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.out.Write(line)
}
