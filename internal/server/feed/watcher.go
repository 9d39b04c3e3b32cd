package feed

// maxSpans bounds the spans that wait for a watcher. Beyond it the last one grows.
const maxSpans = 32

// Span is the entries from First up to, and without, End.
type Span struct{ First, End uint64 }

// Watcher is one client of a Hub, for one goroutine.
type Watcher struct {
	hub    *Hub
	prefix string
	from   uint64
	woken  chan struct{} // capacity 1
	spans  []Span        // that wait; guarded by hub.mu
	taken  []Span        // what Take has returned last, whose space is used again
}

// Woken returns the channel that gets a value when there is something to take.
func (w *Watcher) Woken() <-chan struct{} { return w.woken }

// Take returns the spans that wait, which are valid until the next call. Nothing else is to come below through.
func (w *Watcher) Take() (spans []Span, through uint64) {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	w.spans, w.taken = w.taken[:0], w.spans
	return w.taken, max(w.hub.next, w.from)
}

// Close ends the watch. It is called once.
func (w *Watcher) Close() {
	h := w.hub
	h.life.Lock()
	defer h.life.Unlock()
	if h.remove(w) {
		h.stop()
		h.stop = nil
	}
}

// tell adds a span behind all others. The caller holds hub.mu.
func (w *Watcher) tell(s Span) {
	if s.First = max(s.First, w.from); s.First >= s.End {
		return
	}
	if n := len(w.spans); n == maxSpans || n > 0 && w.spans[n-1].End == s.First {
		w.spans[n-1].End = s.End
		return
	}
	w.spans = append(w.spans, s)
	select {
	case w.woken <- struct{}{}:
	default:
	}
}
