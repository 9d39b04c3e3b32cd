package objstore

import (
	"math/rand/v2"
	"testing"
)

func TestDoorkeeperForgetsAfterTwoGenerations(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var d doorkeeper
	addKeys := func(n int) (hashes []uint64) {
		for range n {
			hashes = append(hashes, r.Uint64())
			d.testAndAdd(hashes[len(hashes)-1])
		}
		return hashes
	}
	countKnown := func(hashes []uint64) (known int) {
		for _, hash := range hashes {
			if d.testAndAdd(hash) {
				known++
			}
		}
		return known
	}
	first, second := addKeys(100), addKeys(100)
	addKeys(doorkeeperKeys + 1000)
	if known := countKnown(first); known != 100 {
		t.Errorf("after one generation, %d of 100 keys are known", known)
	}
	addKeys(doorkeeperKeys + 1000)
	if known := countKnown(second); known > 5 {
		t.Errorf("after two generations, %d of 100 keys are known", known)
	}
}
