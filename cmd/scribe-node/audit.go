package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

const (
	auditQueueSize = 4096
	// Anyone can cause rejected or unauthenticated requests, so their audit lines are rate-limited
	// per address and in total. Rates are per second, with a burst of 100 seconds' worth.
	// Suppressed lines are counted.
	rejectedRatePerAddr = 1
	rejectedRateTotal   = 10
	rejectedBurst       = 100 * time.Second
	// suppressedInterval is the minimum time between reports of suppressed lines.
	suppressedInterval = 10 * time.Second
	// auditStall is how long a write may take before /health reports it or an exit gives up.
	auditStall = 5 * time.Second
)

// auditFile writes the audit trail as one JSON line per event. Requests never block on it: a
// dedicated goroutine writes, and events that overflow its queue are dropped and counted.
type auditFile struct {
	name    string
	sizeMB  int
	logger  *slog.Logger
	jobs    condition.Jobs
	events  chan httpapi.AuditEvent
	reopens chan struct{}
	stop    chan struct{} // closed to stop the writer
	done    chan struct{} // closed when the writer has exited

	callers        quota.Callers
	perAddr, total *quota.Rates
	suppressed     atomic.Int64 // lines suppressed since the last report
	lost           prometheus.Counter
	problem        atomic.Pointer[string]    // the last write error; nil after a successful write
	writingSince   atomic.Pointer[time.Time] // start of the write in progress; nil if there is none

	// The writer goroutine owns these fields.
	out     io.WriteCloser
	written os.FileInfo // of the file after the last write; nil if unknown
	torn    bool        // the last line was written partially
}

// openAudit opens the audit file. It returns nil if name is empty, and a *config.Error if the file
// is not writable.
func openAudit(name string, sizeMB int, logger *slog.Logger, registry prometheus.Registerer) (*auditFile, error) {
	if name == "" {
		return nil, nil
	}
	now := time.Now()
	f := &auditFile{name: name, sizeMB: sizeMB, logger: logger, events: make(chan httpapi.AuditEvent, auditQueueSize),
		reopens: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{}), callers: quota.NewCallers(),
		perAddr: quota.NewRates(rejectedRatePerAddr, rejectedBurst, now), total: quota.NewRates(rejectedRateTotal, rejectedBurst, now),
		lost: prometheus.NewCounter(prometheus.CounterOpts{Name: "scribe_audit_lost_total",
			Help: "Audit events lost because they could not be written to the audit file."})}
	if err := f.open(); err != nil {
		return nil, &config.Error{Source: "configuration", Key: "access.audit_file",
			Problem: fmt.Sprintf("cannot be written: %v; specify a writable file, or leave it empty to disable the audit file", err)}
	}
	registry.MustRegister(f.lost)
	go f.writeLoop()
	return f, nil
}

// open opens the file at the configured path.
func (f *auditFile) open() error {
	out, err := openRotated(f.name, f.sizeMB)
	if err != nil {
		return err
	}
	f.out = out
	return nil
}

// recordEvent queues an event without blocking. Half of the queue is reserved for the operations of
// authenticated callers.
func (f *auditFile) recordEvent(e httpapi.AuditEvent) {
	if (e.Event == httpapi.AuditRefused || e.Principal == "") &&
		(len(f.events) >= auditQueueSize/2 || !f.isWithinRate(e.Time, e.Address)) {
		f.suppressed.Add(1)
		return
	}
	select {
	case f.events <- e:
	default:
		f.lost.Inc()
		f.suppressed.Add(1)
	}
}

func (f *auditFile) isWithinRate(now time.Time, from netip.Addr) bool {
	return f.perAddr.Admit(now, f.callers.At(from)) == 0 && f.total.Admit(now, 0) == 0
}

// writeLoop runs in the writer goroutine.
func (f *auditFile) writeLoop() {
	defer close(f.done)
	tick := time.NewTicker(suppressedInterval)
	defer tick.Stop()
	for {
		select {
		case e := <-f.events:
			f.writeLine(e)
		case <-tick.C:
			f.writeSuppressedCount()
		case <-f.reopens:
			f.switchFile()
		case <-f.stop:
			for range len(f.events) {
				f.writeLine(<-f.events)
			}
			f.writeSuppressedCount()
			_ = f.out.Close() // writes are unbuffered
			return
		}
	}
}

// switchFile closes the file, and opens the one that now has its name.
func (f *auditFile) switchFile() {
	before := f.out
	err := f.open()
	f.jobs.RecordFinal(condition.Job{Goal: "reopen access.audit_file"}, "", err)
	if err != nil {
		f.logger.Error("cannot reopen audit file; continuing with the old one", "file", f.name, "error", err)
		return
	}
	_ = before.Close()
}

// isReplaced reports whether the file of the last write has lost its name.
func (f *auditFile) isReplaced() bool {
	now, err := os.Stat(f.name)
	return errors.Is(err, os.ErrNotExist) || (err == nil && f.written != nil && !os.SameFile(now, f.written))
}

// writeSuppressedCount writes the number of lines suppressed since the last report.
func (f *auditFile) writeSuppressedCount() {
	n := f.suppressed.Swap(0)
	if n == 0 {
		return
	}
	f.writeLine(struct {
		Time  time.Time `json:"time"`
		Event string    `json:"event"`
		Count int64     `json:"count"`
	}{time.Now().UTC(), "left_out", n})
}

func (f *auditFile) writeLine(event any) {
	line, err := json.Marshal(event)
	if err != nil {
		f.recordWriteError(err)
		return
	}
	f.writingSince.Store(new(time.Now()))
	if f.isReplaced() {
		f.switchFile()
	}
	if f.torn {
		line = append([]byte{'\n'}, line...)
	}
	n, err := f.out.Write(append(line, '\n'))
	f.written, _ = os.Stat(f.name) // The write may have rotated the file.
	f.writingSince.Store(nil)
	if err != nil {
		f.torn = f.torn || n > 0
		f.recordWriteError(err)
		return
	}
	f.torn = false
	if f.problem.Swap(nil) != nil {
		f.logger.Info("audit file is writable again", "file", f.name)
	}
}

// recordWriteError counts a lost line. It logs only the first of consecutive failures.
func (f *auditFile) recordWriteError(err error) {
	f.lost.Inc()
	text := "the audit file cannot be written: " + err.Error()
	if f.problem.Swap(&text) == nil {
		f.logger.Error("the audit file cannot be written", "file", f.name, "error", err)
	}
}

// healthMessage returns the current write error for /health, or "".
func (f *auditFile) healthMessage() string {
	if f == nil {
		return ""
	}
	if since := f.writingSince.Load(); since != nil && time.Since(*since) >= auditStall {
		return "the audit file cannot be written: a write has not returned for " + time.Since(*since).Round(time.Second).String()
	}
	if text := f.problem.Load(); text != nil {
		return *text
	}
	return ""
}

// reopen switches to a new file after external log rotation.
func (f *auditFile) reopen() {
	if f == nil {
		return
	}
	select {
	case f.reopens <- struct{}{}:
	default: // a reopen is already pending
	}
}

// close writes the queued events and stops the writer, unless the disk stalls. If an aborted
// request records an event after that, the event is lost.
func (f *auditFile) close() {
	if f == nil {
		return
	}
	close(f.stop)
	for {
		queued := len(f.events)
		select {
		case <-f.done:
			return
		case <-time.After(auditStall):
			if len(f.events) >= queued {
				f.logger.Error("the audit file is stalled; exiting without its last events", "file", f.name, "count", queued)
				return
			}
		}
	}
}
