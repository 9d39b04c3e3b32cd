package feed

import (
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// pollInterval is the time between polls of the ledger. Entries appended in between are
	// delivered together.
	pollInterval = 5 * time.Millisecond
	// idlePollInterval is how often a hub that waits for Resized checks whether the ledger has
	// been replaced.
	idlePollInterval = 500 * time.Millisecond
	// maxRead is the maximum number of keys read in one poll. Larger jumps come from a snapshot,
	// whose entries may be in the object store, so the watchers read those themselves.
	maxRead = 1 << 16
)

// Ledger is the part of *ledger.Ledger that a Hub uses.
type Ledger interface {
	NextSeq() uint64
	Entries(o ledger.EntriesOptions) (ledger.Iterator, error)
	// Resized returns a channel that is closed when NextSeq next changes, or nil if the hub must poll.
	Resized() <-chan struct{}
}

// Hub tracks the watchers of one ledger. It is safe for concurrent use.
type Hub struct {
	ledger func() Ledger

	lifecycleMu sync.Mutex // held while starting or stopping the goroutine; acquired before mu
	stop        func()     // stops the goroutine and waits for it; nil if it is not running

	mu       sync.Mutex
	next     uint64                // watchers have been notified of all entries below this seq
	byPrefix map[string][]*Watcher // no list is empty
	lengths  map[int]int           // number of watchers by prefix length
}

// NewHub returns a hub for the ledger that current returns. It takes a function because a node
// reopens its ledger after a rebuild. In the meantime, current returns nil.
func NewHub(current func() Ledger) *Hub {
	return &Hub{ledger: current, byPrefix: make(map[string][]*Watcher), lengths: make(map[int]int)}
}

// Watch registers a watcher for keys with the given prefix or one of the others, starting at seq
// from. The caller must close it.
func (h *Hub) Watch(prefix string, from uint64, others ...string) *Watcher {
	h.lifecycleMu.Lock()
	defer h.lifecycleMu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stop == nil {
		h.startPolling()
	}
	w := &Watcher{hub: h, prefixes: append([]string{prefix}, others...), from: from, woken: make(chan struct{}, 1)}
	for _, prefix := range w.prefixes {
		h.byPrefix[prefix] = append(h.byPrefix[prefix], w)
		h.lengths[len(prefix)]++
	}
	w.addSpan(Span{from, h.next})
	return w
}

func (h *Hub) startPolling() {
	h.next = 0
	if l := h.ledger(); l != nil {
		h.next = l.NextSeq()
	}
	quit := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		ticker := time.NewTicker(pollInterval)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
			case <-quit:
				return
			}
			h.awaitEntries(quit)
			h.pollLedger()
		}
	})
	h.stop = func() { close(quit); running.Wait() }
}

// awaitEntries blocks while the ledger has no new entries, unless the ledger must be polled.
func (h *Hub) awaitEntries(quit <-chan struct{}) {
	l := h.ledger()
	if l == nil || l.NextSeq() > h.next {
		return
	}
	resized := l.Resized()
	if resized == nil || l.NextSeq() > h.next { // it may have grown before the channel existed
		return
	}
	select {
	case <-resized:
	case <-time.After(idlePollInterval):
	case <-quit:
	}
}

// removeWatcher unregisters w and reports whether it was the last watcher.
func (h *Hub) removeWatcher(w *Watcher) (last bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, prefix := range w.prefixes {
		h.byPrefix[prefix] = slices.DeleteFunc(h.byPrefix[prefix], func(other *Watcher) bool { return other == w })
		if len(h.byPrefix[prefix]) == 0 {
			delete(h.byPrefix, prefix)
		}
		h.lengths[len(prefix)]--
		if h.lengths[len(prefix)] == 0 {
			delete(h.lengths, len(prefix))
		}
	}
	return len(h.byPrefix) == 0
}

// pollLedger notifies watchers of new entries. If it does not read an entry's key, it notifies all
// watchers. A read error therefore reaches a watcher, which can report the error to its client.
func (h *Hub) pollLedger() {
	l := h.ledger()
	if l == nil {
		return
	}
	size := l.NextSeq()
	if size > h.next && size-h.next <= maxRead {
		if it, err := l.Entries(ledger.EntriesOptions{From: h.next, KeysOnly: true}); err == nil {
			for it.Next() {
				h.notifyMatching(it.Entry())
			}
			it.Close()
		}
	}
	if size > h.next {
		h.notifyAll(size)
	}
}

func (h *Hub) notifyMatching(e *ledger.Entry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for n := range h.lengths {
		if n <= len(e.Key) {
			for _, w := range h.byPrefix[string(e.Key[:n])] {
				w.addSpan(Span{e.Seq, e.Seq + 1})
			}
		}
	}
	h.next = e.Seq + 1
}

func (h *Hub) notifyAll(size uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, watchers := range h.byPrefix {
		for _, w := range watchers {
			w.addSpan(Span{h.next, size})
		}
	}
	h.next = size
}
