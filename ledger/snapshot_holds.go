package ledger

import (
	"slices"
	"sync"
)

// holds tracks the Held states, whose files an eviction cannot remove. It is safe for concurrent use.
type holds struct {
	mu  sync.Mutex
	all []*Held // guarded by mu, as are the refs of those that yield
}

// YieldToEviction lets evictions at the watermark remove h's files. OpenSegment then returns
// ErrNoSegment for them, and the receiver of the snapshot uses their objects. The caller must not read
// h's segments in any other way afterwards.
func (h *Held) YieldToEviction() {
	h.l.holds.mu.Lock()
	defer h.l.holds.mu.Unlock()
	h.yields = true
}

func (s *holds) add(h *Held) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, h)
}

func (s *holds) remove(h *Held) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, func(other *Held) bool { return other == h })
}

// isKeeping reports whether a held state, such as a backup's, would keep t's file after an eviction.
func (s *holds) isKeeping(t *table) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !t.isCold() && slices.ContainsFunc(s.all, func(h *Held) bool { return !h.yields && slices.Contains(h.refs, t) })
}

// yield drops the references to an evicted table from the held states that allow it.
func (s *holds) yield(t *table) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.all {
		if i := slices.Index(h.refs, t); h.yields && i >= 0 {
			h.refs = slices.Concat(h.refs[:i], h.refs[i+1:]) // a view shares the old slice
			t.release()
		}
	}
}
