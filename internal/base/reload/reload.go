package reload

import (
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// A Watcher installs the contents C of a set of files when they change. It is not safe for
// concurrent use.
type Watcher[C comparable] struct {
	Read    func() (C, error)
	Install func(C) error // validates the contents and puts them in use
	Report  func(error)   // receives the outcome of each change, once

	last   reading[C] // at the last poll
	tried  reading[C] // last installed or rejected
	failed bool       // tried was rejected
}

// A reading is the result of Watcher.Read in comparable form.
type reading[C comparable] struct {
	contents C
	failure  string
}

func readingOf[C comparable](contents C, err error) reading[C] {
	if err != nil {
		return reading[C]{failure: err.Error()}
	}
	return reading[C]{contents: contents}
}

// Start installs the initial contents. It does not call Report.
func (w *Watcher[C]) Start(initial C) error { return w.tryInstall(initial, nil) }

// Reload reads and installs the files immediately, whether or not they have changed.
func (w *Watcher[C]) Reload() { w.Report(w.tryInstall(w.Read())) }

// Poll reads the files and reports whether they are the same as at the previous poll. Only then
// does it install a change, because related files are rarely replaced at the same moment.
func (w *Watcher[C]) Poll() (settled bool) {
	contents, err := w.Read()
	now := readingOf(contents, err)
	settled, w.last = now == w.last, now
	switch {
	case !settled:
	case now != w.tried:
		w.Report(w.tryInstall(contents, err))
	case w.failed && err == nil && w.tryInstall(contents, nil) == nil: // a certificate has become valid
		w.Report(nil)
	}
	return settled
}

func (w *Watcher[C]) tryInstall(contents C, err error) error {
	w.tried = readingOf(contents, err)
	w.last = w.tried
	if err == nil {
		err = w.Install(contents)
	}
	w.failed = err != nil
	return err
}

const (
	// Interval is the time between polls.
	Interval = time.Second
	// settleTime separates the two reads with which a Value confirms a change.
	settleTime = 100 * time.Millisecond
)

// A Value is a T that is parsed from the contents C of a set of files. It is safe for concurrent
// use.
type Value[C comparable, T any] struct {
	current atomic.Pointer[T]
	polled  atomic.Pointer[time.Time]

	mu      sync.Mutex
	watcher Watcher[C] // guarded by mu
}

// NewValue returns a Value that starts with the initial contents, and later parses the contents
// that read returns. report, if not nil, receives the outcome of each change.
func NewValue[C comparable, T any](initial C, read func() (C, error), parse func(C) (T, error), report func(error),
) (*Value[C, T], error) {
	if report == nil {
		report = func(error) {}
	}
	v := &Value[C, T]{}
	v.watcher = Watcher[C]{Read: read, Report: report, Install: func(contents C) error {
		parsed, err := parse(contents)
		if err != nil {
			return err
		}
		v.current.Store(&parsed)
		return nil
	}}
	v.polled.Store(new(time.Now()))
	return v, v.watcher.Start(initial)
}

// Get returns the newest valid value. It first reads the files if force is set, or if Interval has
// passed since they were last read.
func (v *Value[C, T]) Get(force bool) T {
	if force || v.isDue() {
		v.mu.Lock()
		defer v.mu.Unlock()
		if force || v.isDue() {
			if !v.watcher.Poll() {
				time.Sleep(settleTime)
				v.watcher.Poll()
			}
			v.polled.Store(new(time.Now()))
		}
	}
	return *v.current.Load()
}

func (v *Value[C, T]) isDue() bool { return time.Since(*v.polled.Load()) >= Interval }

// IsStream reports whether name is a pipe, a terminal or another file that can be read only once.
// Reading it again could block, or consume a command's input.
func IsStream(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.Mode().IsRegular() && !info.IsDir()
}
