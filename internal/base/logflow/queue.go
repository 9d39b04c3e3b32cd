package logflow

import (
	"bytes"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxQueuedBytes limits the memory for lines that have not been written yet.
	maxQueuedBytes = 1 << 20
	// writeWait is how long Write waits for its line if there is no backlog.
	writeWait = 10 * time.Millisecond
	// Flush gives up after flushStall without progress, or after flushTimeout in total.
	flushStall   = 3 * time.Second
	flushTimeout = 10 * time.Second
)

// A Queue is an io.Writer for log lines that does not block when its destination does. If the
// backlog exceeds 1 MiB, the oldest lines are dropped, because the newest explain an exit. It is
// safe for concurrent use.
type Queue struct {
	out      io.Writer
	notice   func(out io.Writer, dropped uint64)
	dropped  atomic.Uint64
	finished atomic.Uint64 // writes to out that have returned

	mu         sync.Mutex // guards the fields below
	lines      [][]byte   // oldest first
	size       int
	unreported uint64        // lines dropped since the last notice
	drained    chan struct{} // closed when the writer goroutine exits; nil if there is none
}

// NewQueue returns a Queue that writes to out, one line at a time. At each point where lines were
// dropped from the backlog, the Queue calls notice to report how many.
func NewQueue(out io.Writer, notice func(out io.Writer, dropped uint64)) *Queue {
	return &Queue{out: out, notice: notice}
}

// Write queues one line and never fails. Unless there is a backlog, it waits briefly for the line
// to be written, so that a crash does not lose the lines before it.
func (q *Queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	q.lines, q.size = append(q.lines, bytes.Clone(line)), q.size+len(line)
	for q.size > maxQueuedBytes && len(q.lines) > 1 {
		q.removeOldest()
		q.unreported++
		q.dropped.Add(1)
	}
	if q.drained != nil {
		q.mu.Unlock()
		return len(line), nil
	}
	drained := make(chan struct{})
	q.drained = drained
	q.mu.Unlock()
	go q.writeBacklog()
	select {
	case <-drained:
	case <-time.After(writeWait):
	}
	return len(line), nil
}

// removeOldest removes and returns the oldest line. The caller must hold q.mu.
func (q *Queue) removeOldest() []byte {
	line := q.lines[0]
	q.lines[0] = nil
	q.lines, q.size = q.lines[1:], q.size-len(line)
	return line
}

// writeBacklog writes lines until none is left.
func (q *Queue) writeBacklog() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) > 0 {
		line, gap := q.removeOldest(), q.unreported
		q.unreported = 0
		q.mu.Unlock()
		if gap > 0 {
			q.notice(q.out, gap)
		}
		if _, err := q.out.Write(line); err != nil {
			q.dropped.Add(1)
		}
		q.finished.Add(1)
		q.mu.Lock()
	}
	close(q.drained)
	q.lines, q.drained = nil, nil
}

// Dropped returns the number of lines that were dropped from the backlog or could not be written.
func (q *Queue) Dropped() uint64 { return q.dropped.Load() }

// Flush waits until the backlog has been written. It returns false if the destination stalls for
// three seconds, or needs more than ten.
func (q *Queue) Flush() bool {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	for timeout := time.After(flushTimeout); drained != nil; {
		before := q.finished.Load()
		select {
		case <-drained:
			return true
		case <-timeout:
			return false
		case <-time.After(flushStall):
			if q.finished.Load() == before {
				return false
			}
		}
	}
	return true
}
