package quota

import "sync"

// Open bounds how much each caller has open at a time. It knows only callers that have something open, so it is as large as that.
type Open struct {
	most int

	mu     sync.Mutex
	counts map[Caller]int // guarded by mu
}

// NewOpen returns a bound of most for each caller, and nil for none.
func NewOpen(most int) *Open {
	if most <= 0 {
		return nil
	}
	return &Open{most: most, counts: make(map[Caller]int)}
}

// Enter says whether the caller may open one more, and counts it then. Each that was counted takes a Leave.
func (o *Open) Enter(c Caller) bool {
	if o == nil {
		return true
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.counts[c] >= o.most {
		return false
	}
	o.counts[c]++
	return true
}

// Leave ends what Enter has counted.
func (o *Open) Leave(c Caller) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.counts[c]--; o.counts[c] <= 0 {
		delete(o.counts, c)
	}
}
