package readlog

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// maxQueueBytes is the size of the queue at which reads wait. Receipts may use as much again.
	maxQueueBytes = 2 << 20
	// queueWait is how long a read waits for space in the queue.
	queueWait = time.Second
	// stallTimeout is how long a write may take before reads are rejected or Close gives up.
	stallTimeout = 5 * time.Second
	// writeInterval is the pause after a write, in which the lines for the next write accumulate.
	writeInterval = 5 * time.Millisecond
	retryInterval = 100 * time.Millisecond
)

var (
	errQueueFull = errors.New("the disk does not keep up with the reads")
	errClosed    = errors.New("the node is stopping")
)

// Options configures a Writer. All fields are required.
type Options struct {
	Name string
	// Open creates the file Name if necessary, and returns a writer that appends to it and rotates it.
	Open       func() (io.WriteCloser, error)
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// A Writer appends events to the read log. It is safe for concurrent use.
type Writer struct {
	file           file // owned by writeLoop
	logger         *slog.Logger
	rejected, lost prometheus.Counter
	mustReopen     atomic.Bool
	wake           chan struct{} // signals that the queue has lines, or that isClosed is set
	done           chan struct{} // closed when writeLoop has returned

	mu           sync.Mutex
	queue        []byte        // whole lines
	taken        chan struct{} // closed and replaced when writeLoop takes the queue
	writeErr     error         // of the last write
	writingSince time.Time     // zero unless a write is in progress
	isClosed     bool
}

// NewWriter starts a Writer, which must be closed. It fails if the file cannot be opened.
func NewWriter(o Options) (*Writer, error) {
	out, err := o.Open()
	if err != nil {
		return nil, err
	}
	w := &Writer{file: file{name: o.Name, open: o.Open, out: out}, logger: o.Logger.With("file", o.Name),
		wake: make(chan struct{}, 1), done: make(chan struct{}), taken: make(chan struct{})}
	w.rejected = prometheus.NewCounter(prometheus.CounterOpts{Name: "scribe_read_log_rejected_total",
		Help: "Reads that were rejected or cut off because the read log could not record them."})
	w.lost = prometheus.NewCounter(prometheus.CounterOpts{Name: "scribe_read_log_lost_total",
		Help: "Receipts whose values were sent without a line, because the read log's queue was full."})
	o.Registerer.MustRegister(w.rejected, w.lost)
	go w.writeLoop()
	return w, nil
}

// Err returns the reason why the log cannot be written at the moment, or nil.
func (w *Writer) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.errLocked()
}

func (w *Writer) errLocked() error {
	switch {
	case w.isClosed:
		return errClosed
	case !w.writingSince.IsZero() && time.Since(w.writingSince) >= stallTimeout:
		return fmt.Errorf("a write has not returned for %s", time.Since(w.writingSince).Round(time.Second))
	}
	return w.writeErr
}

// Admit is like Err, but counts an error as a rejected read.
func (w *Writer) Admit() error { return w.countRejection(w.Err()) }

func (w *Writer) countRejection(err error) error {
	if err != nil {
		w.rejected.Inc()
	}
	return err
}

// Record queues e, and waits briefly if the queue is full. After an error, the values must not be
// sent. It overwrites e.Seqs.
func (w *Writer) Record(e Event) error {
	lines, err := encodeLines(e)
	if err != nil {
		return w.countRejection(err)
	}
	var timeout <-chan time.Time
	for {
		retry, err := w.tryQueue(lines)
		if retry == nil {
			return w.countRejection(err)
		}
		if timeout == nil {
			timeout = time.After(queueWait)
		}
		select {
		case <-retry:
		case <-timeout:
			return w.countRejection(errQueueFull)
		}
	}
}

// tryQueue queues lines. If the queue is full, it returns a channel to wait for instead.
func (w *Writer) tryQueue(lines []byte) (retry <-chan struct{}, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.errLocked(); err != nil {
		return nil, err
	}
	if len(w.queue) >= maxQueueBytes {
		return w.taken, nil
	}
	w.queue = append(w.queue, lines...)
	w.wakeLoop()
	return nil, nil
}

// RecordReceipt is like Record for the result of a write, which is sent in any case. It never waits,
// and queues e even while the log cannot be written. If the queue is full, it counts e as lost.
func (w *Writer) RecordReceipt(e Event) {
	lines, err := encodeLines(e)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil || len(w.queue) >= 2*maxQueueBytes {
		w.lost.Inc()
		return
	}
	w.queue = append(w.queue, lines...)
	w.wakeLoop()
}

func (w *Writer) wakeLoop() {
	select {
	case w.wake <- struct{}{}:
	default: // a signal is already pending
	}
}

// Reopen makes the next write open the file again.
func (w *Writer) Reopen() { w.mustReopen.Store(true) }

// Close writes the queued lines and stops the Writer. It gives up if a write fails or stalls.
func (w *Writer) Close() {
	w.mu.Lock()
	w.isClosed = true
	w.mu.Unlock()
	w.wakeLoop()
	select {
	case <-w.done:
	case <-time.After(stallTimeout):
		w.logger.Error("the read log is stalled; exiting without its last lines")
	}
}

func (w *Writer) writeLoop() {
	defer close(w.done)
	defer w.file.close()
	var spare []byte
	for range w.wake {
		lines, isLast := w.takeQueue(spare)
		if err := w.writeWithRetries(lines); err != nil {
			w.logger.Error("the read log cannot be written; exiting without its last lines", "error", err)
			return
		}
		if isLast {
			return
		}
		spare = lines[:0]
		time.Sleep(writeInterval)
	}
}

// takeQueue returns the queued lines, and continues the queue in spare.
func (w *Writer) takeQueue(spare []byte) (lines []byte, isLast bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	lines, w.queue = w.queue, spare
	close(w.taken)
	w.taken = make(chan struct{})
	return lines, w.isClosed
}

// writeWithRetries fails only if an attempt that began after Close has failed.
func (w *Writer) writeWithRetries(lines []byte) error {
	if len(lines) == 0 {
		return nil
	}
	for {
		isLast := w.beginWrite()
		if w.mustReopen.Swap(false) {
			w.file.close()
		}
		err := w.file.appendLines(lines)
		w.endWrite(err)
		if err == nil || isLast {
			return err
		}
		time.Sleep(retryInterval)
	}
}

func (w *Writer) beginWrite() (isLast bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writingSince = time.Now()
	return w.isClosed
}

// endWrite publishes the result of a write, and logs the start and the end of a fault.
func (w *Writer) endWrite(err error) {
	w.mu.Lock()
	hadFailed := w.writeErr != nil
	w.writeErr, w.writingSince = err, time.Time{}
	w.mu.Unlock()
	switch {
	case err != nil && !hadFailed:
		w.logger.Error("the read log cannot be written; rejecting reads of values", "error", err)
	case err == nil && hadFailed:
		w.logger.Info("the read log is writable again")
	}
}
