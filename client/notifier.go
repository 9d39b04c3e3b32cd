package client

import (
	"log/slog"
	"sync"
)

// maxPendingNotices limits the notices that wait for a lock or for a slow callback. Further ones
// are dropped.
const maxPendingNotices = 256

// A notifier calls Options.Hint, Options.Ignored and log/slog for code that may hold a lock during
// I/O. Such a callback can write to a Writer, as a slog.Handler does, and would then wait for the
// lock of its own caller.
//
// A goroutine cannot tell which locks its callers hold, so the notifier counts those of the whole
// client. It is safe for concurrent use.
type notifier struct {
	mu           sync.Mutex // guards the fields below
	locks        int
	pending      []func()
	isDelivering bool
}

// notify calls notice immediately, unless a lock is held.
func (n *notifier) notify(notice func()) {
	n.mu.Lock()
	isDeferred := n.locks > 0
	if isDeferred && len(n.pending) < maxPendingNotices {
		n.pending = append(n.pending, notice)
	}
	n.mu.Unlock()

	if !isDeferred {
		notice()
	}
}

// hold defers all notices until the next release. Call it before taking a lock.
func (n *notifier) hold() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.locks++
}

// release ends a hold whose lock is free again, and delivers the deferred notices.
func (n *notifier) release() {
	mustDeliver, isUnlocked := n.endHold()
	switch {
	case mustDeliver && isUnlocked:
		n.deliver()
	case mustDeliver:
		// The remaining lock may be that of a caller.
		go n.deliver()
	}
}

// releaseInBackground is like release, but never delivers on the caller's goroutine. The caller of
// a Writer may be a slog.Handler that holds a mutex of its own.
func (n *notifier) releaseInBackground() {
	if mustDeliver, _ := n.endHold(); mustDeliver {
		go n.deliver()
	}
}

func (n *notifier) endHold() (mustDeliver, isUnlocked bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.locks--

	mustDeliver = len(n.pending) > 0 && !n.isDelivering
	if mustDeliver {
		n.isDelivering = true
	}
	return mustDeliver, n.locks == 0
}

// deliver calls the pending notices in order, until there are none.
func (n *notifier) deliver() {
	for notices := n.takePending(); len(notices) > 0; notices = n.takePending() {
		for _, notice := range notices {
			notice()
		}
	}
}

func (n *notifier) takePending() []func() {
	n.mu.Lock()
	defer n.mu.Unlock()
	notices := n.pending
	n.pending = nil
	n.isDelivering = len(notices) > 0
	return notices
}

// warn tells a person about an event that fails no call.
func (d *dispatcher) warn(text string) {
	d.notifier.notify(func() {
		if d.opts.Hint != nil {
			d.opts.Hint(text)
		} else {
			slog.Warn(text)
		}
	})
}
