package quota

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestCallersAndTheirRequestsTakeTurns(t *testing.T) {
	var q Queue[rune]
	origins := map[rune]Origin{'a': {1, 1}, 'b': {1, 2}, 'X': {2, 1}}
	for _, name := range "aaaabbXX" {
		q.Push(origins[name], name)
	}
	gone := q.Push(Origin{3, 1}, '?')
	if !q.Remove(gone) || q.Remove(gone) || q.LenOf(1) != 6 || q.LenOf(3) != 0 {
		t.Errorf("after a removal, the callers have %d and %d waiters", q.LenOf(1), q.LenOf(3))
	}
	var order []rune
	for q.Len() > 0 {
		order = append(order, q.Pop())
	}
	if string(order) != "aXbXabaa" || len(q.callers)+len(q.requests) != 0 {
		t.Errorf("the order is %s, and the queue keeps %+v", string(order), q)
	}
}

func TestBusyCallerDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSlots(8)
		use := func(o Origin) (waited time.Duration) {
			began := time.Now()
			if err := s.Acquire(t.Context(), o, 1); err != nil {
				t.Error(err)
			}
			defer s.Release(o, 1)
			defer time.Sleep(time.Second)
			return time.Since(began)
		}
		var batch sync.WaitGroup
		defer batch.Wait()
		for range 100 {
			batch.Go(func() { use(Origin{1, 1}) })
		}
		synctest.Wait()
		if waited := use(Origin{2, 2}); waited != 0 {
			t.Errorf("another caller has waited %v", waited)
		}
		if waited := use(Origin{1, 3}); waited > time.Second {
			t.Errorf("another request of the same caller has waited %v", waited)
		}
	})
}

// TestConcurrentSlots checks that the limits hold, and that waiters which give up lose no slot.
func TestConcurrentSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSlots(16)
		var requests sync.WaitGroup
		for i := range uint64(24) {
			requests.Go(func() {
				r, o := rand.New(rand.NewPCG(i, 0)), Origin{Caller(i % 3), i}
				for range 100 {
					n := 1 + r.Int64N(14)
					ctx, cancel := context.WithTimeout(t.Context(), time.Duration(r.IntN(20))*time.Second)
					err := s.Acquire(ctx, o, n)
					cancel()
					if err != nil {
						continue
					}
					s.mu.Lock()
					if s.held > 16 || s.heldBy[o.Caller] > 14 {
						t.Errorf("%d slots are held: %v", s.held, s.heldBy)
					}
					s.mu.Unlock()
					time.Sleep(time.Second)
					s.Release(o, n)
				}
			})
		}
		requests.Wait()
		if s.held != 0 || len(s.heldBy)+s.waiters.Len() != 0 {
			t.Errorf("%+v", s)
		}
	})
}

func TestHasCapacity(t *testing.T) {
	for _, c := range []struct {
		total, own int
		want       bool
	}{{79, 79, true}, {80, 80, false}, {80, 0, true}, {89, 9, true}, {85, 10, false}, {90, 0, false}} {
		if got := HasCapacity(80, c.total, c.own); got != c.want {
			t.Errorf("with %d of %d operations: %v", c.own, c.total, got)
		}
	}
}
