package sstable

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"
)

// A ResidentBudget limits the memory that many tables use together for their index partitions, key
// filters, upper trees, batch maps, indexes of retained idempotency keys and subject fences. It is
// safe for concurrent use.
//
// A table files a claim for each of those structures. Whenever the claims change, the budget grants
// them in order of the segments' last seqs, newest first, and skips those that do not fit. A new
// segment therefore displaces old ones, and an old segment regains memory that becomes free. A table
// reads a structure through the BlockCache for as long as its claim is not granted.
//
// The order is by age, not by recent use, because a lookup of an absent key visits every segment.
// That cycle would make an LRU policy evict each index just before its next use. A fixed order also
// lets reads proceed without locks or counters.
type ResidentBudget struct {
	mu     sync.Mutex
	claims []*claim      // newest segment first; guarded by mu
	stats  ResidentStats // guarded by mu
}

// ResidentStats is a snapshot of a ResidentBudget.
type ResidentStats struct {
	Bytes         uint64 // granted to tables, which may not have loaded all of it yet
	OverflowBytes uint64 // read through the cache because the budget has no capacity for them
	MaxBytes      uint64
}

// NewResidentBudget returns a budget of maxBytes. It grants nothing unless maxBytes is positive.
func NewResidentBudget(maxBytes int64) *ResidentBudget {
	return &ResidentBudget{stats: ResidentStats{MaxBytes: uint64(max(maxBytes, 0))}}
}

// Stats reports the budget's usage.
func (b *ResidentBudget) Stats() ResidentStats {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.stats
}

// A claim is a table's request for the memory of one structure.
type claim struct {
	lastSeq    uint64 // of the segment
	bytes      uint64
	setGranted func(bool)  // called with the budget's mu held
	isFiled    atomic.Bool // set under the budget's mu
	isClosed   bool        // the claim cannot be filed again; guarded by the budget's mu
}

// file adds c to the claims, unless it is already filed or is closed.
func (b *ResidentBudget) file(c *claim) {
	if c.isFiled.Load() {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if c.isFiled.Load() || c.isClosed {
		return
	}
	// Of two tables that end at the same seq, the later one is about to replace the earlier one.
	at := sort.Search(len(b.claims), func(i int) bool { return b.claims[i].lastSeq <= c.lastSeq })
	b.claims = slices.Insert(b.claims, at, c)
	b.grantNewest()
	c.isFiled.Store(true)
}

// withdraw removes c from the claims and gives its memory to others.
func (b *ResidentBudget) withdraw(c *claim) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !c.isFiled.Load() {
		return
	}
	c.isFiled.Store(false)
	c.setGranted(false)
	b.claims = slices.DeleteFunc(b.claims, func(other *claim) bool { return other == c })
	b.grantNewest()
}

// close withdraws c permanently.
func (b *ResidentBudget) close(c *claim) {
	b.mu.Lock()
	c.isClosed = true
	b.mu.Unlock()
	b.withdraw(c)
}

// grantNewest divides the budget among the claims. It performs no I/O. The caller must hold mu.
func (b *ResidentBudget) grantNewest() {
	stats := ResidentStats{MaxBytes: b.stats.MaxBytes}
	for _, c := range b.claims {
		fits := c.bytes <= stats.MaxBytes-stats.Bytes
		c.setGranted(fits)
		if fits {
			stats.Bytes += c.bytes
		} else {
			stats.OverflowBytes += c.bytes
		}
	}
	b.stats = stats
}

// A resident holds the items of one structure while its claim is granted. A grant provides empty
// slots, which readers fill. If the grant ends during a read, the reader fills a slot that is already
// unreachable, so no item outlives its grant.
type resident[T any] struct {
	claim
	slots atomic.Pointer[[]atomic.Pointer[T]] // nil unless the claim is granted
}

// newResident returns a holder for count items of t that total bytes. It does not file the claim.
func newResident[T any](t *Table, count int, bytes uint64) *resident[T] {
	r := &resident[T]{claim: claim{lastSeq: t.props.LastSeq, bytes: bytes}}
	r.setGranted = func(isGranted bool) {
		if !isGranted {
			r.slots.Store(nil)
		} else if r.slots.Load() == nil {
			r.slots.Store(new(make([]atomic.Pointer[T], count)))
		}
	}
	return r
}

// slot returns the slot of item i, or nil unless the claim is granted.
func (r *resident[T]) slot(i int) *atomic.Pointer[T] {
	slots := r.slots.Load()
	if slots == nil {
		return nil
	}
	return &(*slots)[i]
}

// get returns item i, or nil if it is not in memory.
func (r *resident[T]) get(i int) *T {
	slot := r.slot(i)
	if slot == nil {
		return nil
	}
	return slot.Load()
}

// ReleaseResident permanently returns the table's memory to Options.Budget. The table remains
// readable through the cache. Further calls have no effect.
func (t *Table) ReleaseResident() {
	t.budget.close(&t.parts.claim)
	t.budget.close(&t.subjectFences.claim)
	for _, c := range t.pageClaims() {
		t.budget.close(c)
	}
	for _, r := range t.retainedSets() {
		if r.index != nil {
			t.budget.close(&r.index.claim)
		}
	}
}
