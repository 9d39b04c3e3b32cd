package node

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
)

// instant is a moment by the monotonic clock, in nanoseconds since the node was opened. As a deadline, 0 is none.
type instant int64

// timekeeper is what a node knows of the time. Deadlines and ages go by Options.Now. Entries and the ends of keys go by the cluster's
// time, which the members' wall clocks give together (clocksurvey.go).
type timekeeper struct {
	opened  time.Time                     // by Options.Now; it does not change
	setBack atomic.Int64                  // nanoseconds that Options.Now has gone back in all; time.Now never does
	verdict atomic.Pointer[clock.Verdict] // never nil

	mu   sync.Mutex
	ages clock.Ages // guarded by mu

	// The rest is the raft loop's.
	survey clock.Survey
	ticked instant       // of the last tick
	noted  uint64        // the size that ages has
	led    uint64        // the last term in which this node has led
	logged clock.Trouble // what the log has said last
	quiet  instant       // until when the log says no more of it
}

// instantOf converts a time that comes from Options.Now.
func (n *Node) instantOf(t time.Time) instant {
	const farthest = 200 * 365 * 24 * time.Hour // leaves room for sums
	at := instant(min(max(t.Sub(n.time.opened), -farthest), farthest)) + instant(n.time.setBack.Load())
	if at == 0 {
		return 1
	}
	return at
}

func (n *Node) now() instant { return n.instantOf(n.opts.Now()) }

// deadlineOf converts a caller's deadline. One without a monotonic part is as far away as the wall clock says at this moment.
func (n *Node) deadlineOf(t time.Time) instant {
	now := n.opts.Now()
	return n.instantOf(now.Add(t.Sub(now)))
}

// tickTime returns the moment of a tick, which is never before that of the last one.
func (n *Node) tickTime() instant {
	k, now := &n.time, n.now()
	k.setBack.Add(int64(max(0, k.ticked-now)))
	k.ticked = max(k.ticked, now)
	return k.ticked
}

// readingAt adds the wall clock to what Options.Now has just returned.
func (n *Node) readingAt(now time.Time) clock.Reading {
	wall := now
	if n.opts.Wall != nil {
		wall = n.opts.Wall()
	}
	return clock.Reading{Elapsed: time.Duration(n.instantOf(now)), Wall: wall.Round(0)}
}

func (n *Node) reading() clock.Reading { return n.readingAt(n.opts.Now()) }

// Clock says what time it is by this node, the cluster and the ledger. It never blocks.
func (n *Node) Clock() clock.Report {
	return n.time.verdict.Load().Report(n.reading(), n.ledger.Time())
}

func (n *Node) timeOfDay() time.Time { return n.Clock().Now() }

// noteAges begins the ages of the entries that were applied since the last turn. For the raft loop.
func (n *Node) noteAges() {
	k, size := &n.time, n.ledger.NextSeq()
	if size == k.noted {
		return
	}
	k.noted = size
	k.mu.Lock()
	defer k.mu.Unlock()
	k.ages.Note(size, time.Duration(n.now()))
}

// inheritAges says that all entries so far are from before this process. It is called at the start, and once the node has caught up.
func (n *Node) inheritAges() {
	n.time.mu.Lock()
	defer n.time.mu.Unlock()
	n.time.ages.Inherit(n.ledger.NextSeq())
}

// overdue is how long ago the entry with this seq and time reached an age; negative while it has not.
func (n *Node) overdue(now time.Time, seq uint64, micros int64, age time.Duration) time.Duration {
	k, at := &n.time, n.readingAt(now)
	at.Wall = k.verdict.Load().Time(at)
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.ages.Overdue(seq, time.UnixMicro(micros), age, at)
}
