//go:build !race

// The race detector makes a sync.Pool drop items, which changes the number of allocations.

package ledger

import (
	"context"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

type closedGate struct{}

func (closedGate) Admit() error             { return context.Canceled }
func (closedGate) Context() context.Context { return context.Background() }

func TestGateAddsNoAllocationToAWarmLookup(t *testing.T) {
	b := newDormantBooks(t, dormantPayments)
	key := []byte(b.keys[0])
	allocations := func(l *Ledger) float64 {
		return testing.AllocsPerRun(1000, func() {
			_, err := l.Peek(key, Selector{})
			testkit.NoError(t, err)
		})
	}
	plain, gated := allocations(b.Ledger), allocations(b.WithGate(closedGate{}))
	if gated > plain {
		t.Errorf("%v allocations with a gate, and %v without", gated, plain)
	}
}
