package feed

// maxSpans is the maximum number of pending spans per watcher. At the limit, the last span is
// extended.
const maxSpans = 32

// Span is the half-open range of seqs [First, End).
type Span struct{ First, End uint64 }

// Watcher is a subscription to a Hub. It is not safe for concurrent use.
type Watcher struct {
	hub      *Hub
	prefixes []string
	from     uint64
	woken    chan struct{} // capacity 1
	spans    []Span        // pending; guarded by hub.mu
	taken    []Span        // last result of Take, reused as a buffer
}

// Woken returns a channel that receives a value when spans are pending.
func (w *Watcher) Woken() <-chan struct{} { return w.woken }

// Take returns the pending spans, which are valid until the next call. No later span will start
// below through.
func (w *Watcher) Take() (spans []Span, through uint64) {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	w.spans, w.taken = w.taken[:0], w.spans
	return w.taken, max(w.hub.next, w.from)
}

// Close ends the watch. It must be called only once.
func (w *Watcher) Close() {
	h := w.hub
	h.lifecycleMu.Lock()
	defer h.lifecycleMu.Unlock()
	if h.removeWatcher(w) {
		h.stop()
		h.stop = nil
	}
}

// addSpan appends s to the pending spans and wakes the watcher. The caller must hold hub.mu.
func (w *Watcher) addSpan(s Span) {
	s.First = max(s.First, w.from)
	if s.First >= s.End {
		return
	}
	if n := len(w.spans); n == maxSpans || (n > 0 && w.spans[n-1].End >= s.First) { // several prefixes may match
		w.spans[n-1].End = s.End
		return
	}
	w.spans = append(w.spans, s)
	select {
	case w.woken <- struct{}{}:
	default:
	}
}
