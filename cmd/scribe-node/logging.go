package main

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/DeRuina/timberjack"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/base/logflow"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

// logging holds the process's logger, its level, which SIGHUP can change, and the optional log
// file.
type logging struct {
	*slog.Logger
	level  *slog.LevelVar
	file   *logFile
	queue  *logflow.Queue // in front of the file or standard error
	recent *diag.Recorder // recent lines and the settings, for scribe debug
	jobs   condition.Jobs // the reloads and the key creations of the process
}

// newLogging sets up logging. It returns a *config.Error if the log file is not writable, because
// later write errors would go unnoticed.
func newLogging(all config.Config, stderr *logflow.Queue) (*logging, error) {
	c := all.Log
	l := &logging{level: new(slog.LevelVar), queue: stderr, recent: diag.NewRecorder()}
	l.recordSettings(all)
	l.level.Set(c.SlogLevel())
	if c.File != "" {
		l.file = &logFile{settings: c, reopenFailed: func(err error) {
			l.Error("cannot reopen log.file; continuing with the old file", "error", err)
		}}
		if err := l.file.open(); err != nil {
			return nil, &config.Error{Source: "configuration", Key: "log.file",
				Problem: fmt.Sprintf("cannot be written: %v; specify a writable file, or leave it empty to log to standard error", err)}
		}
		l.queue = newLogQueue(c, l.file)
	}
	l.Logger = newLogger(c, io.MultiWriter(l.recent, l.queue), l.level)
	return l, nil
}

func newLogger(c config.Log, out io.Writer, level slog.Leveler) *slog.Logger {
	opts := &slog.HandlerOptions{Level: level}
	if c.Format == "json" {
		return slog.New(slog.NewJSONHandler(out, opts))
	}
	return slog.New(slog.NewTextHandler(out, opts))
}

// newLogQueue returns a writer for out that does not block if out does. Once the node runs, all
// output must go through such a queue.
func newLogQueue(c config.Log, out io.Writer) *logflow.Queue {
	return logflow.NewQueue(out, func(out io.Writer, dropped uint64) {
		newLogger(c, out, slog.LevelWarn).Warn("dropped log lines because the log's reader or disk stalled", "count", dropped)
	})
}

func (l *logging) droppedMetric() prometheus.Collector {
	return logflow.NewDroppedMetric(func() uint64 { return l.queue.Dropped() })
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

// reopen switches to a new file after external log rotation. The queue's goroutine does the work,
// because the disk may stall.
func (l *logging) reopen() {
	if l.file != nil {
		l.file.reopenWanted.Store(true)
		_, _ = l.queue.Write(nil) // never fails
	}
}

// Close writes the queued lines to the log file and closes it, unless the disk stalls.
func (l *logging) Close() error {
	if l.file == nil || !l.queue.Flush() {
		return nil
	}
	return l.file.out.Load().Close()
}

// logFile is a self-rotating file that can be reopened. Write must not be called concurrently.
type logFile struct {
	settings     config.Log
	reopenWanted atomic.Bool // the next Write reopens the file first
	reopenFailed func(error)
	jobs         condition.Jobs
	out          atomic.Pointer[timberjack.Logger]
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
	if before := f.out.Swap(next); before != nil {
		_ = before.Close() // writes are unbuffered
	}
	return nil
}

func (f *logFile) Write(line []byte) (int, error) {
	if f.reopenWanted.Swap(false) {
		err := f.open()
		f.jobs.RecordFinal(condition.Job{Goal: "reopen log.file"}, "", err)
		if err != nil {
			f.reopenFailed(err)
		}
	}
	n, err := f.out.Load().Write(line)
	f.jobs.Record(condition.Job{Goal: "write log.file"}, time.Now(), err)
	return n, err
}
