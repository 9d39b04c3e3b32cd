package feed

import (
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// interval is the time between two looks at the ledger. What comes in meanwhile is sent together.
	interval = 5 * time.Millisecond
	// maxRead bounds the entries whose keys are read in one look. More come with a snapshot, and may be in the object store: they are
	// left to the watchers.
	maxRead = 1 << 16
)

// Ledger is what is watched. *ledger.Ledger is one.
type Ledger interface {
	NextSeq() uint64
	Entries(from uint64, keysOnly bool) (ledger.Iterator, error)
}

// Hub knows all watchers of one ledger. Any goroutine may use it.
type Hub struct {
	ledger func() Ledger

	life sync.Mutex // held while the goroutine is started or joined; taken before mu
	stop func()     // joins the goroutine; nil while there is none

	mu       sync.Mutex
	next     uint64                // all watchers were told of the entries below it
	byPrefix map[string][]*Watcher // no list is empty
	lengths  map[int]int           // how many watchers have a prefix of each length
}

// NewHub returns a hub of the ledger that current gives: a node that is rebuilt opens it anew.
func NewHub(current func() Ledger) *Hub {
	return &Hub{ledger: current, byPrefix: make(map[string][]*Watcher), lengths: make(map[int]int)}
}

// Watch adds a watcher of the keys with a prefix, from a seq on. It must be closed.
func (h *Hub) Watch(prefix string, from uint64) *Watcher {
	h.life.Lock()
	defer h.life.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stop == nil {
		h.start()
	}
	w := &Watcher{hub: h, prefix: prefix, from: from, woken: make(chan struct{}, 1)}
	h.byPrefix[prefix] = append(h.byPrefix[prefix], w)
	h.lengths[len(prefix)]++
	w.tell(Span{from, h.next})
	return w
}

func (h *Hub) start() {
	h.next = h.ledger().NextSeq()
	quit := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				h.look()
			case <-quit:
				return
			}
		}
	})
	h.stop = func() { close(quit); running.Wait() }
}

// remove takes a watcher out, and says whether it was the last one.
func (h *Hub) remove(w *Watcher) (last bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.byPrefix[w.prefix] = slices.DeleteFunc(h.byPrefix[w.prefix], func(other *Watcher) bool { return other == w })
	if len(h.byPrefix[w.prefix]) == 0 {
		delete(h.byPrefix, w.prefix)
	}
	if h.lengths[len(w.prefix)]--; h.lengths[len(w.prefix)] == 0 {
		delete(h.lengths, len(w.prefix))
	}
	return len(h.byPrefix) == 0
}

// look tells the watchers of what is new. Entries whose keys are not read go to all of them: so an error is met by a watcher, which can
// tell its client.
func (h *Hub) look() {
	l := h.ledger()
	size := l.NextSeq()
	if size > h.next && size-h.next <= maxRead {
		if it, err := l.Entries(h.next, true); err == nil {
			for it.Next() {
				h.tellOf(it.Entry())
			}
			it.Close()
		}
	}
	if size > h.next {
		h.tellAll(size)
	}
}

func (h *Hub) tellOf(e *ledger.Entry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for n := range h.lengths {
		if n <= len(e.Key) {
			for _, w := range h.byPrefix[string(e.Key[:n])] {
				w.tell(Span{e.Seq, e.Seq + 1})
			}
		}
	}
	h.next = e.Seq + 1
}

func (h *Hub) tellAll(size uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, watchers := range h.byPrefix {
		for _, w := range watchers {
			w.tell(Span{h.next, size})
		}
	}
	h.next = size
}
