package hashindex

import (
	"math/rand/v2"
	"testing"
)

// TestIndexBehavesLikeASet uses few distinct hashes, so that probes are long and wrap around.
func TestIndexBehavesLikeASet(t *testing.T) {
	const numbers = 60
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		var x Index
		var has [numbers]bool
		var hashes [numbers]uint64
		for i := range hashes {
			hashes[i] = r.Uint64N(3*seed+1) - seed
		}
		for range 500 {
			n := r.Uint32N(numbers)
			if has[n] = !has[n]; has[n] {
				x.Add(hashes[n], n)
			} else {
				x.Remove(hashes[n], n)
			}
			for want := range uint32(numbers) {
				if got, ok := x.Find(hashes[want], func(n uint32) bool { return n == want }); ok != has[want] || ok && got != want {
					t.Fatalf("seed %d: Find(%d) = %d, %t", seed, want, got, ok)
				}
			}
		}
	}
}
