package quota

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestExpansionsTakeTurnsInAFullBudget checks that requests whose bodies fill the budget are delayed
// rather than rejected, and that an overdraft leaves the reserve to small claims.
func TestExpansionsTakeTurnsInAFullBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(16*mib, time.Second)
		bodies, small, first, second := b.Claim(), b.Claim(), b.Expansion(time.Minute), b.Expansion(time.Minute)
		bodies.Grow(t.Context(), 15*mib)
		if !first.Grow(t.Context(), mib) || !first.Grow(t.Context(), 20*mib) || b.Held() != 36*mib {
			t.Fatalf("%d bytes are held", b.Held())
		}
		if !small.Grow(t.Context(), SmallBytes) {
			t.Error("the overdraft took the reserve")
		}
		small.Release()
		began := time.Now()
		time.AfterFunc(10*time.Second, func() { first.Shrink(21 * mib) })
		if !second.Grow(t.Context(), 9*mib) || time.Since(began) != 10*time.Second || b.Held() != 24*mib {
			t.Errorf("%d bytes are held after %v", b.Held(), time.Since(began))
		}
		if first.Grow(t.Context(), 9*mib) || time.Since(began) != 70*time.Second {
			t.Errorf("the wait behind an overdraft ended after %v", time.Since(began))
		}
	})
}

func TestExpansionsHaveTheirOwnShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(16*mib, time.Second)
		body, first, second := b.Claim(), b.Expansion(time.Second), b.Expansion(time.Second)
		if !first.Grow(t.Context(), 7*mib) || !first.Grow(t.Context(), 2*mib) || second.Grow(t.Context(), 2*mib) {
			t.Fatal("not exactly one expansion overdraws")
		}
		if !body.Grow(t.Context(), 15*mib) {
			t.Fatal("the expansions left no capacity for a body")
		}
		if first.Shrink(3 * mib); b.Held() != 21*mib || !second.Grow(t.Context(), 5*mib) {
			t.Fatalf("%d bytes are held after the overdraft was returned", b.Held())
		}
		first.Shrink(6 * mib)
		second.Shrink(5 * mib)
		if body.Release(); b.Held() != 0 || b.overdrawn != nil {
			t.Errorf("%d bytes are still held", b.Held())
		}
	})
}
