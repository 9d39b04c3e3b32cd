package node

import (
	"sync"
	"sync/atomic"
	"time"
)

// lifecycle tracks the node's state and its goroutines from Open to Close. It is safe for
// concurrent use.
type lifecycle struct {
	ready    chan struct{} // closed when the node first becomes ready
	caughtUp atomic.Bool   // ready is closed
	stop     chan struct{} // closed by Close
	failed   chan struct{} // closed on the first fatal error
	ended    chan struct{} // closed when the node is stopped or has failed

	failure    atomic.Pointer[error]
	failOnce   sync.Once
	endOnce    sync.Once
	closeOnce  sync.Once
	closeErr   error // set under closeOnce
	goroutines sync.WaitGroup
}

func newLifecycle() *lifecycle {
	return &lifecycle{
		ready:  make(chan struct{}),
		stop:   make(chan struct{}),
		failed: make(chan struct{}),
		ended:  make(chan struct{}),
	}
}

// err implements [Node.Err].
func (l *lifecycle) err() error {
	if p := l.failure.Load(); p != nil {
		return *p
	}
	return nil
}

// sleep waits for d and reports whether the node is still running.
func (l *lifecycle) sleep(d time.Duration) bool {
	select {
	case <-l.ended:
		return false
	case <-time.After(d):
		return true
	}
}

// runSteps runs step in a loop until the node stops or fails. When step has no more work, runSteps
// waits for a wakeup. If pause returns a non-zero duration, the wait also ends after that duration.
func (l *lifecycle) runSteps(step func() (bool, error), wakeup <-chan struct{}, pause func() time.Duration) {
	for {
		for worked := true; worked; {
			select {
			case <-l.stop:
				return
			default:
			}
			var err error
			if worked, err = step(); err != nil {
				return // the node has failed
			}
		}
		var later <-chan time.Time
		if d := pause(); d > 0 {
			later = time.After(d)
		}
		select {
		case <-l.stop:
			return
		case <-l.failed:
			return
		case <-wakeup:
		case <-later:
		}
	}
}

// signal wakes the goroutine that waits on c, without blocking. c must have capacity 1.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// isClosed reports whether c is closed. Nothing may be sent on c.
func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// A stepCounter is incremented at the start and at the end of each step of a loop, so it is odd
// during a step.
type stepCounter struct{ count atomic.Uint64 }

func (p *stepCounter) step(work func() (bool, error)) (bool, error) {
	p.count.Add(1)
	defer p.count.Add(1)
	return work()
}

// stepCounters shows whether the three loops on the write path are making progress.
type stepCounters struct {
	raft, writer, applier stepCounter
	installing            atomic.Bool // the apply loop is installing a snapshot
}

// Steps returns the loops that are currently in a step, each with the number of that step. A loop
// whose number does not change between calls is stalled. Steps omits loops that are waiting for
// file descriptors, a snapshot installation or the object store, because a restart would not
// shorten those waits. Steps never blocks.
func (n *Node) Steps() map[string]uint64 {
	p := &n.steps
	if n.descriptors.exhausted.Load() || p.installing.Load() {
		return nil
	}
	steps := make(map[string]uint64)
	for name, loop := range map[string]*stepCounter{"raft loop": &p.raft, "log writer": &p.writer,
		"apply loop": &p.applier} {
		if count := loop.count.Load(); count%2 == 1 && !(loop == &p.applier && n.ledger.ApplyMayWait()) {
			steps[name] = count
		}
	}
	return steps
}
