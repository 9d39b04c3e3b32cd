package quota

import (
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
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

func TestTraceShowsTheWaitForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var line timeline.Timeline
		ctx := timeline.NewContext(t.Context(), &line)
		b := NewBudget(16*mib, time.Minute)
		first, second := b.Claim(), b.Claim()
		first.Grow(ctx, 14*mib)
		time.AfterFunc(time.Second, first.Release)
		second.Grow(ctx, 14*mib)

		var r timeline.Request
		line.Finish(&r)
		if len(r.Waits) != 1 || r.Waits[0] != (timeline.Wait{Stage: timeline.Queue, Start: r.End.Add(-time.Second), End: r.End}) {
			t.Errorf("the trace shows %v", r.Waits)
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
					kind := r.IntN(3)
					if kind == 0 {
						c = b.Unread()
					}
					c.SetCaller(Caller(i % 3))
					if kind == 1 {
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
		if b.Held() != 0 || b.large != 0 || b.unread != 0 || len(b.uploads)+len(b.waiters)+len(b.callers) != 0 {
			t.Errorf("%+v", b)
		}
	})
}

func claimOf(who Caller, c Claim) *Claim {
	c.SetCaller(who)
	return &c
}

// TestCallerLeavesMemoryToOthers fills each share, with many claims of one caller and with a single one.
func TestCallerLeavesMemoryToOthers(t *testing.T) {
	kinds := map[string]func(*Budget) Claim{
		"bodies":     (*Budget).Claim,
		"responses":  (*Budget).Unread,
		"expansions": func(b *Budget) Claim { return b.Expansion(time.Second) },
	}
	synctest.Test(t, func(t *testing.T) {
		for name, kind := range kinds {
			b := NewBudget(256*mib, time.Second)
			for claimOf(1, kind(b)).Grow(t.Context(), mib) {
			}
			if !claimOf(2, kind(b)).Grow(t.Context(), 14*mib) {
				t.Errorf("%s: one caller has taken %d bytes", name, b.Held())
			}
			if name == "bodies" {
				continue // One body may need the whole share.
			}
			b = NewBudget(256*mib, time.Second)
			largest, own, other := claimOf(1, kind(b)), claimOf(1, kind(b)), claimOf(2, kind(b))
			for range 300 {
				if !largest.Grow(t.Context(), mib) {
					t.Fatalf("%s: a single claim is rejected", name)
				}
			}
			if !own.Grow(t.Context(), 14*mib) || !other.Grow(t.Context(), 14*mib) {
				t.Errorf("%s: one request has taken the whole share", name)
			}
			for _, c := range []*Claim{largest, own, other} {
				c.Release()
			}
			if b.Held() != 0 || len(b.callers) != 0 {
				t.Errorf("%s: %+v", name, b)
			}
		}
	})
}

// TestLoneCallerIsServed checks that a caller's share stops neither the largest request, nor the
// small requests beside it, nor a request that only has to wait for the caller's previous one.
func TestLoneCallerIsServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// The configuration allows a budget that is no larger than the largest batch.
		const size = 64 * mib
		b := NewBudget(size, time.Second)
		upload := claimOf(1, b.Claim())
		upload.BeginUpload(t.Fail)
		for i := range size / mib {
			if !upload.Grow(t.Context(), mib) {
				t.Fatalf("the only upload is rejected after %d MiB", i)
			}
		}
		upload.EndUpload()

		for i := range 32 {
			if !claimOf(1, b.Claim()).Grow(t.Context(), SmallBytes) {
				t.Fatalf("small request %d is rejected beside the upload", i)
			}
		}

		time.AfterFunc(time.Second/2, upload.Release)
		if !claimOf(1, b.Claim()).Grow(t.Context(), size/2) {
			t.Error("the caller's next upload does not get the memory of the previous one")
		}
	})
}

// TestLoneCallerBuildsRequestsOfAnySize checks that expansions which exceed their caller's share
// together finish one after the other.
func TestLoneCallerBuildsRequestsOfAnySize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(64*mib, time.Second)
		var requests sync.WaitGroup
		for range 4 {
			requests.Go(func() {
				rows := claimOf(1, b.Expansion(time.Minute))
				defer rows.Release()
				for i := range 70 {
					if !rows.Grow(t.Context(), mib) {
						t.Errorf("an expansion is rejected after %d MiB", i)
						return
					}
					time.Sleep(time.Millisecond) // lets the other requests grow
				}
			})
		}
		requests.Wait()
	})
}

func TestOneDownloadLeavesMemoryForTheLargestValue(t *testing.T) {
	b := NewBudget(256<<20, time.Millisecond)
	grow := func(who Caller, n int64) bool {
		claim := b.Unread()
		claim.SetCaller(who)
		return claim.Grow(t.Context(), n)
	}
	if !grow(1, 120<<20) || !grow(2, 64<<20) {
		t.Error("two copies of 32 MiB do not fit beside a download")
	}
	if grow(3, 1<<20) {
		t.Error("responses can take the memory of writes")
	}
}

// TestCallerEvictsItsOwnUpload checks that uploads which reach their caller's share do not wait for each
// other, and do not evict a newer upload of another caller.
func TestCallerEvictsItsOwnUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(256*mib, time.Second)
		older, newer, other := claimOf(1, b.Claim()), claimOf(1, b.Claim()), claimOf(2, b.Claim())
		older.BeginUpload(t.Fail)
		newer.BeginUpload(func() { go newer.Release() })
		other.BeginUpload(t.Fail)
		fits := older.Grow(t.Context(), 113*mib) && newer.Grow(t.Context(), 113*mib) && other.Grow(t.Context(), mib)
		if !fits || !older.Grow(t.Context(), mib) {
			t.Error("no capacity")
		}
	})
}
