package security

import (
	"flag"
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var dishonestSeeds = flag.Uint64("dishonest", 2, "number of seeds for TestDishonestProxy")

// TestDishonestProxy makes random calls with a verifying client, through a proxy that tampers with
// two calls out of three. A tampered call must return an error, or the answer that was correct at
// some size no smaller than any that the client knew. Any other call must return the current answer.
func TestDishonestProxy(t *testing.T) {
	t.Parallel()
	for seed := range *dishonestSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := e2e.NewProxiedLedger(t, seed)
			for i := range 600 {
				if i == 450 {
					w.SealWithFilter()
				}
				w.ChangeLedger()
				w.RunCall()
			}
			if w.Rejected < 50 || w.Survived < 20 {
				t.Errorf("of the tampered calls, %d failed and %d succeeded; want many of each", w.Rejected, w.Survived)
			}
		})
	}
}
