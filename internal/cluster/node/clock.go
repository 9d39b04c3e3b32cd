package node

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/ledger"
)

// Clock returns the current time according to this node, the cluster and the ledger. It never
// blocks.
func (n *Node) Clock() clock.Report { return n.clock.report() }

// An instant is a monotonic time in nanoseconds since the node was opened. As a deadline, 0 means
// no deadline.
type instant int64

// clusterClock provides the node's two notions of time. Deadlines and ages use the monotonic clock,
// Options.Now. Entry timestamps and key expiry use the cluster time, which clockSurveyor derives
// from the members' wall clocks. It is safe for concurrent use, except where noted.
type clusterClock struct {
	opts   *Options
	ledger func() *ledger.Ledger

	opened time.Time // from Options.Now; immutable

	// Published by the raft loop for any goroutine.
	setBack atomic.Int64                  // total nanoseconds that Options.Now has gone back
	verdict atomic.Pointer[clock.Verdict] // never nil

	mu   sync.Mutex
	ages clock.Ages // guarded by mu

	// Owned by the raft loop.
	ticked   instant // the time of the last tick
	agesSize uint64  // the ledger size last recorded in ages
}

// instantOf converts a time returned by Options.Now.
func (c *clusterClock) instantOf(t time.Time) instant {
	const farthest = 200 * 365 * 24 * time.Hour // prevents overflow in sums
	at := instant(min(max(t.Sub(c.opened), -farthest), farthest)) + instant(c.setBack.Load())
	if at == 0 {
		return 1
	}
	return at
}

func (c *clusterClock) now() instant { return c.instantOf(c.opts.Now()) }

// deadlineOf converts a caller's deadline. A deadline without a monotonic reading is measured
// against the current wall clock.
func (c *clusterClock) deadlineOf(t time.Time) instant {
	now := c.opts.Now()
	return c.instantOf(now.Add(t.Sub(now)))
}

// tick returns the time of the current tick, which is never before that of the previous tick. Only
// the raft loop may call it.
func (c *clusterClock) tick() instant {
	now := c.now()
	c.setBack.Add(int64(max(0, c.ticked-now)))
	c.ticked = max(c.ticked, now)
	return c.ticked
}

// readingAt combines now, which Options.Now has just returned, with the wall clock.
func (c *clusterClock) readingAt(now time.Time) clock.Reading {
	wall := now
	if c.opts.Wall != nil {
		wall = c.opts.Wall()
	}
	return clock.Reading{Elapsed: time.Duration(c.instantOf(now)), Wall: wall.Round(0)}
}

func (c *clusterClock) reading() clock.Reading { return c.readingAt(c.opts.Now()) }

// report implements [Node.Clock].
func (c *clusterClock) report() clock.Report {
	return c.verdict.Load().Report(c.reading(), c.ledger().Time())
}

// timeOfDay returns the cluster time.
func (c *clusterClock) timeOfDay() time.Time { return c.report().Now() }

// recordAges starts measuring the age of the entries applied since the last turn. Only the raft
// loop may call it.
func (c *clusterClock) recordAges() {
	size := c.ledger().NextSeq()
	if size == c.agesSize {
		return
	}
	c.agesSize = size
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ages.Note(size, time.Duration(c.now()))
}

// inheritAges marks all current entries as older than this process. It is called at startup and
// when the node has caught up.
func (c *clusterClock) inheritAges() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ages.Inherit(c.ledger().NextSeq())
}

// overdue returns how long ago the entry with the given seq and timestamp reached age. The result
// is negative if the entry is still younger.
func (c *clusterClock) overdue(now time.Time, seq uint64, micros int64, age time.Duration) time.Duration {
	at := c.readingAt(now)
	at.Wall = c.verdict.Load().Time(at)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ages.Overdue(seq, time.UnixMicro(micros), age, at)
}

// planClock implements writeplan.Clock.
type planClock struct{ clock *clusterClock }

func (c planClock) Now() time.Time { return c.clock.timeOfDay() }

func (c planClock) EntryAge(seq uint64, micros int64) time.Duration {
	return c.clock.overdue(c.clock.opts.Now(), seq, micros, 0)
}
