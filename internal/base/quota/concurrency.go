package quota

import "sync"

// Open limits the number of concurrent operations per caller. It tracks only callers with
// operations in progress.
type Open struct {
	limit int

	mu     sync.Mutex
	counts map[Caller]int // guarded by mu
}

// NewOpen returns an Open with the given limit per caller, or nil if limit is not positive.
func NewOpen(limit int) *Open {
	if limit <= 0 {
		return nil
	}
	return &Open{limit: limit, counts: make(map[Caller]int)}
}

// Enter reports whether c may start another operation, and counts it if so. Each successful Enter
// must be paired with a Leave.
func (o *Open) Enter(c Caller) bool {
	if o == nil {
		return true
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.counts[c] >= o.limit {
		return false
	}
	o.counts[c]++
	return true
}

// Leave ends an operation counted by Enter.
func (o *Open) Leave(c Caller) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.counts[c]--
	if o.counts[c] <= 0 {
		delete(o.counts, c)
	}
}
