package tally

import "sync/atomic"

// precision is the inverse of the largest share of a loop's steps that the total may lack.
const precision = 32

// A Tally counts the steps of one loop. It is not safe for concurrent use. The zero value adds to no
// total.
type Tally struct {
	total          *atomic.Uint64
	added, pending uint64
}

// New returns a tally that adds to total, which may be nil.
func New(total *atomic.Uint64) Tally { return Tally{total: total} }

// Add counts n steps. The first call always reaches the total immediately.
func (t *Tally) Add(n int) {
	t.pending += uint64(n)
	if t.pending*precision < t.added || t.total == nil {
		return
	}
	t.total.Add(t.pending)
	t.added += t.pending
	t.pending = 0
}
