package main

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"sync/atomic"
	"time"

	"github.com/DeRuina/timberjack"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

const (
	auditFileMB  = 100 // size at which the file is rotated
	auditFiles   = 10  // rotated ones that are kept
	auditWaiting = 4096
	// Lines that anyone can cause, of requests that were refused or came without a key: so many a second, and a hundred seconds' worth at once, from one address and
	// from all. The others are counted.
	refusedFromOne = 1
	refusedFromAll = 10
	refusedBurst   = 100 * time.Second
	// leftOutInterval is the least time between two lines that tell how many were left out.
	leftOutInterval = 10 * time.Second
)

// auditFile writes the audit trail, a line of JSON for each event. Requests never wait for it: a goroutine of its own writes, and what
// it has no room for is lost and counted.
type auditFile struct {
	name    string
	sizeMB  int
	logger  *slog.Logger
	events  chan httpapi.AuditEvent
	reopens chan struct{}
	stop    chan struct{} // closed when nothing more is to be written
	done    chan struct{} // closed when the goroutine has ended

	callers          quota.Callers
	fromOne, fromAll *quota.Rates
	leftOut          atomic.Int64 // lines since the last one that told of them
	lost             prometheus.Counter
	problem          atomic.Pointer[string] // why the last line could not be written; nil when it was

	out  *timberjack.Logger // used by the goroutine alone, as is torn
	torn bool               // the last line is not whole
}

// openAudit returns nil when no file is named, and a *config.Error for one that cannot be written.
func openAudit(name string, sizeMB int, logger *slog.Logger, registry prometheus.Registerer) (*auditFile, error) {
	if name == "" {
		return nil, nil
	}
	now := time.Now()
	f := &auditFile{name: name, sizeMB: sizeMB, logger: logger, events: make(chan httpapi.AuditEvent, auditWaiting),
		reopens: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{}), callers: quota.NewCallers(),
		fromOne: quota.NewRates(refusedFromOne, refusedBurst, now), fromAll: quota.NewRates(refusedFromAll, refusedBurst, now),
		lost: prometheus.NewCounter(prometheus.CounterOpts{Name: "scribe_audit_lost_total",
			Help: "Events that are missing in the audit file, as it could not be written."})}
	if err := f.open(); err != nil {
		return nil, &config.Error{Source: "configuration", Key: "access.audit_file",
			Problem: fmt.Sprintf("cannot be written: %v; name a file that can, or leave it empty for none", err)}
	}
	registry.MustRegister(f.lost)
	go f.write()
	return f, nil
}

// open begins with the file that has the name now. It is for its owner alone, whatever made it.
func (f *auditFile) open() error {
	if info, err := os.Stat(f.name); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is no file that can be rotated", f.name)
	}
	if err := tryFile(f.name); err != nil {
		return err
	}
	if err := os.Chmod(f.name, 0o600); err != nil {
		return err
	}
	f.out = &timberjack.Logger{Filename: f.name, MaxSize: f.sizeMB, MaxBackups: auditFiles, Compression: "gzip", FileMode: 0o600}
	return nil
}

// record takes an event.
func (f *auditFile) record(e httpapi.AuditEvent) {
	if (e.Event == httpapi.AuditRefused || e.Principal == "") && !f.admits(e.Time, e.Address) {
		f.leftOut.Add(1)
		return
	}
	select {
	case f.events <- e:
	default:
		f.lost.Inc()
	}
}

func (f *auditFile) admits(now time.Time, from netip.Addr) bool {
	return f.fromOne.Admit(now, f.callers.At(from)) == 0 && f.fromAll.Admit(now, 0) == 0
}

// write is the goroutine.
func (f *auditFile) write() {
	defer close(f.done)
	tick := time.NewTicker(leftOutInterval)
	defer tick.Stop()
	for {
		select {
		case e := <-f.events:
			f.line(e)
		case <-tick.C:
			f.tellLeftOut()
		case <-f.reopens:
			before := f.out
			if err := f.open(); err != nil {
				f.logger.Error("the audit file cannot be opened again, so the one before it goes on", "file", f.name, "error", err)
				continue
			}
			_ = before.Close()
		case <-f.stop:
			for range len(f.events) {
				f.line(<-f.events)
			}
			f.tellLeftOut()
			_ = f.out.Close() // each line was written when it came
			return
		}
	}
}

// tellLeftOut writes how many requests have no line of their own.
func (f *auditFile) tellLeftOut() {
	n := f.leftOut.Swap(0)
	if n == 0 {
		return
	}
	f.line(struct {
		Time  time.Time `json:"time"`
		Event string    `json:"event"`
		Count int64     `json:"count"`
	}{time.Now().UTC(), "left_out", n})
}

func (f *auditFile) line(event any) {
	line, err := json.Marshal(event)
	if err != nil {
		f.fail(err)
		return
	}
	if f.torn {
		line = append([]byte{'\n'}, line...)
	}
	n, err := f.out.Write(append(line, '\n'))
	if err != nil {
		f.torn = f.torn || n > 0
		f.fail(err)
		return
	}
	f.torn = false
	if f.problem.Swap(nil) != nil {
		f.logger.Info("the audit file is written again", "file", f.name)
	}
}

// fail counts a line that could not be written. The first of several is logged.
func (f *auditFile) fail(err error) {
	f.lost.Inc()
	text := "the audit file cannot be written: " + err.Error()
	if f.problem.Swap(&text) == nil {
		f.logger.Error("the audit file cannot be written", "file", f.name, "error", err)
	}
}

// tell is what /health says of it; empty while all is well.
func (f *auditFile) tell() string {
	if f == nil {
		return ""
	}
	if text := f.problem.Load(); text != nil {
		return *text
	}
	return ""
}

// reopen goes on in a new file when another program has renamed the old one.
func (f *auditFile) reopen() {
	if f == nil {
		return
	}
	select {
	case f.reopens <- struct{}{}:
	default: // one is on its way
	}
}

// close writes what waits. What a request that was cut off records later is not written.
func (f *auditFile) close() {
	if f != nil {
		close(f.stop)
		<-f.done
	}
}
