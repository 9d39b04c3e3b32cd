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

// logging is the process's logger, its level, which SIGHUP may change, and the file behind it, if any.
type logging struct {
	*slog.Logger
	level  *slog.LevelVar
	file   *logFile
	recent *diag.Recorder // the last lines and the settings, for scribe debug
}

// newLogging returns a *config.Error for a log file that cannot be written: later it would fail line by line, unseen.
func newLogging(all config.Config, stderr io.Writer) (*logging, error) {
	c := all.Log
	l := &logging{level: new(slog.LevelVar), recent: diag.NewRecorder()}
	l.record(all)
	l.level.Set(c.SlogLevel())
	out := stderr
	if c.File != "" {
		l.file = &logFile{settings: c}
		if err := l.file.open(); err != nil {
			return nil, &config.Error{Source: "configuration", Key: "log.file",
				Problem: fmt.Sprintf("cannot be written: %v; name a file that can, or leave it empty for standard error", err)}
		}
		out = l.file
	}
	out = io.MultiWriter(l.recent, out) // first, so that it has the lines that a full disk does not take
	opts := &slog.HandlerOptions{Level: l.level}
	if c.Format == "json" {
		l.Logger = slog.New(slog.NewJSONHandler(out, opts))
	} else {
		l.Logger = slog.New(slog.NewTextHandler(out, opts))
	}
	return l, nil
}

// record notes the settings in effect, and their secrets.
func (l *logging) record(c config.Config) {
	l.recent.Configure(c.Shareable(), c.Secrets(os.Environ(), diag.ReadSecrets))
}

func tryFile(name string) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	return f.Close()
}

// reopen goes on in a new file when another program has renamed the old one.
func (l *logging) reopen() {
	if l.file == nil {
		return
	}
	if err := l.file.open(); err != nil {
		l.Error("log.file cannot be opened again, so the one before it goes on", "error", err)
	}
}

func (l *logging) Close() error {
	if l.file == nil {
		return nil
	}
	return l.file.out.Close()
}

// logFile is a file that rotates itself, and can be opened anew. One goroutine opens and closes it; all may write.
type logFile struct {
	settings config.Log

	mu  sync.Mutex // held while out is written to or replaced
	out *timberjack.Logger
}

// open begins with the file that has the name now.
func (f *logFile) open() error {
	c := f.settings
	if err := tryFile(c.File); err != nil {
		return err
	}
	next := &timberjack.Logger{Filename: c.File, MaxSize: c.MaxSizeMB, MaxAge: c.MaxAgeDays, MaxBackups: c.MaxBackups, Compression: "none"}
	if c.Compress {
		next.Compression = "gzip"
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.out != nil {
		_ = f.out.Close() // each line was written when it came
	}
	f.out = next
	return nil
}

func (f *logFile) Write(line []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.out.Write(line)
}
