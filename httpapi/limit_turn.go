package httpapi

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/internal/server/admission"
)

const (
	// A scan reads the clock after stepsPerCheck steps. Each entry is a step, and so is each
	// stepBytes of its value.
	stepsPerCheck = 32
	stepBytes     = 2 << 10
)

// turnQueue is the part of *admission.Queue that scans use.
type turnQueue interface {
	IsOpen() bool
	Len() int
	LenOf(quota.Caller) int
	Wait(context.Context, quota.Caller) error
	Charge(d time.Duration)
}

// scanQueue is the queue in which scans take turns, with its limit and metrics.
type scanQueue struct {
	turnQueue
	close    func()
	limit    int
	buffers  sync.Pool // of *[]byte: the response buffers that waiting requests have given up
	waits    prometheus.Histogram
	rejected prometheus.Counter
}

func newScanQueue(opt *Options) *scanQueue {
	turns := admission.NewQueue()
	q := &scanQueue{turnQueue: turns, close: turns.Close, limit: opt.MaxQueuedScans,
		waits: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "scribe_http_scan_wait_seconds",
			Help:    "Time that a scan, such as a list, waited for a turn on a CPU. A long scan waits many times.",
			Buckets: prometheus.ExponentialBuckets(100e-6, 4, 9)}),
		rejected: prometheus.NewCounter(prometheus.CounterOpts{Name: "scribe_http_scan_refusals_total",
			Help: "Scans rejected because limits.max_queued_scans were waiting."}),
	}
	if opt.Registerer != nil {
		opt.Registerer.MustRegister(q.waits, q.rejected, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "scribe_http_scans_queued", Help: "Scans waiting for a turn."}, func() float64 { return float64(q.Len()) }))
	}
	return q
}

// A scanTurn tracks how long a request has been scanning, and makes it wait for its next turn. See
// package admission. A turn is not exclusive, so a request may block during its turn without
// blocking other scans.
type scanTurn struct {
	queue *scanQueue
	req   *requestInfo
	began time.Time // zero between turns
	steps int       // since the clock was last read
}

// admitScan waits for a request's first turn, or rejects the request if the queue is full. A
// handler calls it after the read barrier, and before it reserves memory, opens an iterator or uses
// the response buffer.
func (c *call) admitScan() error {
	q := c.turn.queue
	c.turn.end()
	if c.req.route.writes { // The search of an erasure can read any segment, and passes no gate.
		if err := c.usage.coldGate.admitWrite(); err != nil {
			return err
		}
	}
	if q.IsOpen() {
		c.turn.began = time.Now()
		return nil
	}
	if !quota.HasCapacity(q.limit, q.Len(), q.LenOf(c.req.origin.Caller)) {
		q.rejected.Inc()
		return overloaded(fmt.Sprintf("this node already has %d scans waiting (limits.max_queued_scans); try again", q.limit))
	}
	if out := c.resp.out; out != nil {
		c.resp.out = nil
		q.buffers.Put(&out)
	}
	err := c.turn.wait()
	if out, ok := q.buffers.Get().(*[]byte); ok {
		c.resp.out = *out
	}
	return err
}

// mustWait counts an entry whose value has the given size, and reports whether the scan has to call
// wait before it continues. A scan that was not admitted, such as a watch, begins its first turn
// without waiting.
func (t *scanTurn) mustWait(valueSize int) bool {
	t.steps += 1 + valueSize/stepBytes
	if t.isAbandoned() {
		return true
	}
	if t.steps < stepsPerCheck {
		return false
	}
	return t.checkClock()
}

// isAbandoned reports whether the client has disconnected. Each further entry can cost a read from the store.
func (t *scanTurn) isAbandoned() bool {
	return t.req.hasClientClosed() && !t.req.lease.outlastsClose.Load()
}

func (t *scanTurn) checkClock() (mustWait bool) {
	t.steps = 0
	if !t.began.IsZero() {
		if time.Since(t.began) < admission.Slice {
			return false
		}
		t.end()
		if !t.queue.IsOpen() {
			return true
		}
	}
	t.began = time.Now()
	return false
}

// yield lets other scans run if the turn is over. It is for a scan that is passing over entries
// without returning any, and fails like wait.
func (t *scanTurn) yield() error {
	// This applies even after outlastClose, because no write would show that the client has gone.
	if err := t.req.Request.Context().Err(); err != nil {
		return err
	}
	if t.checkClock() {
		return t.wait()
	}
	return t.req.Context().Err()
}

// wait waits for the next turn. It fails if the client disconnects or loses access.
func (t *scanTurn) wait() error {
	if err := t.req.clientContext().Err(); err != nil {
		return err
	}
	defer timeline.Begin(t.req.Request.Context(), timeline.Queue).End()
	queued := time.Now()
	err := t.queue.Wait(t.req.Context(), t.req.origin.Caller)
	t.began = time.Now()
	t.queue.waits.Observe(t.began.Sub(queued).Seconds())
	return err
}

// end ends the current turn, if any.
func (t *scanTurn) end() {
	if !t.began.IsZero() {
		t.queue.Charge(time.Since(t.began))
	}
	t.began, t.steps = time.Time{}, 0
}

// maxPageMillis limits the time for a page whose entries can each take several reads of the object
// store. No limit on their number suits both local and cold segments.
const maxPageMillis = 5000

// startPageTimer returns a function that reports whether maxPageMillis have passed. The page should
// then end, so that the client gets a response before its timeout.
func (c *call) startPageTimer() (isOverdue func() bool) {
	began := time.Now()
	return func() bool {
		elapsed := int(time.Since(began).Milliseconds())
		return c.thresholds().IsReached("httpapi.maxPageMillis", elapsed, maxPageMillis)
	}
}
