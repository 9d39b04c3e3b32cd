package quota

import (
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

func TestShares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(16*mib, time.Second)
		for _, kind := range []struct {
			claim      func() Claim
			each, upTo int64
		}{{b.Unread, mib, 7 * mib}, {b.Claim, mib / 8, 15 * mib}, {b.Claim, SmallBytes, 16*mib - mib/4}, {b.Claim, tinyBytes, 16 * mib}} {
			for c := kind.claim(); c.Grow(t.Context(), kind.each); {
				c = kind.claim()
			}
			if b.Held() != kind.upTo {
				t.Errorf("claims of %d bytes fill the budget to %d, not %d", kind.each, b.Held(), kind.upTo)
			}
		}
		if b.Rejected() != 4 {
			t.Errorf("%d rejections", b.Rejected())
		}
	})
}

// TestUploadWaitsForACommit checks that no upload is evicted for capacity that will be released
// anyway.
func TestUploadWaitsForACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(16*mib, time.Second)
		whole, older, newer := b.Claim(), b.Claim(), b.Claim()
		whole.Grow(t.Context(), 14*mib)
		older.BeginUpload(t.Fail)
		newer.BeginUpload(t.Fail)
		time.AfterFunc(time.Second/2, whole.Release)
		if !newer.Grow(t.Context(), mib) || !older.Grow(t.Context(), mib) {
			t.Error("no capacity")
		}
	})
}

// TestNewestUploadIsEvicted checks that only the newest upload is evicted if that frees enough.
func TestNewestUploadIsEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(16*mib, time.Second)
		oldest, middle, newest := b.Claim(), b.Claim(), b.Claim()
		oldest.BeginUpload(t.Fail)
		middle.BeginUpload(t.Fail)
		newest.BeginUpload(func() { go newest.Release() })
		for i, c := range []*Claim{&oldest, &middle, &newest, &oldest} {
			if !c.Grow(t.Context(), 5*mib) {
				t.Errorf("no capacity at step %d", i)
			}
		}
	})
}

// TestConcurrentClaims checks that the budget is never exceeded and ends up empty.
func TestConcurrentClaims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(mib, time.Second)
		var requests sync.WaitGroup
		for i := range uint64(16) {
			requests.Go(func() {
				r := rand.New(rand.NewPCG(i, 0))
				for range 200 {
					c := b.Claim()
					switch r.IntN(3) {
					case 0:
						c = b.Unread()
					case 1:
						c.BeginUpload(func() {})
					}
					for range 3 {
						if n := int64(1) << r.IntN(22); c.Grow(t.Context(), n) {
							<-time.After(time.Duration(r.IntN(3)) * time.Second / 4)
							c.Shrink(r.Int64N(n))
						}
						if b.Held() > mib {
							t.Errorf("%d bytes are held", b.Held())
						}
					}
					c.EndUpload()
					c.Release()
				}
			})
		}
		requests.Wait()
		if b.Held() != 0 || b.large != 0 || b.unread != 0 || len(b.uploads)+len(b.waiters) != 0 {
			t.Errorf("%+v", b)
		}
	})
}
