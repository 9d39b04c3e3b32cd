package node

import (
	"testing"

	"pgregory.net/rapid"
)

// TestDedupWindows compares dedupWindows with a model that remembers everything. It may forget only
// IDs that are dedupWindowSize or more below the highest of their incarnation, and must treat those
// as duplicates. Incarnations, including ended ones, appear in any order.
func TestDedupWindows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var w dedupWindows
		w.reset(1)
		seen := make(map[[2]uint64]bool)
		highest := make(map[uint64]uint64)
		for range rapid.IntRange(1, 200).Draw(t, "forwards") {
			incarnation := rapid.SampledFrom([]uint64{1, 2, 3}).Draw(t, "incarnation")
			high := highest[incarnation]
			id := rapid.Uint64Range(1, 5000).Draw(t, "id")
			if rapid.Bool().Draw(t, "near") {
				id = high + rapid.Uint64Range(0, 1100).Draw(t, "ahead") - min(high, 50)
			}
			key := [2]uint64{incarnation, id}
			want := !seen[key] && !(high >= id && high-id >= dedupWindowSize)
			if got := w.markReceived(9, incarnation, id); got != want {
				t.Fatalf("batch %d of incarnation %d with highest ID %d: markReceived = %v, want %v", id, incarnation, high, got, want)
			}
			seen[key] = true
			highest[incarnation] = max(high, id)
		}
	})
}

// TestDedupWindowsAreBounded checks that only the oldest incarnation of a node is evicted when
// there are too many.
func TestDedupWindowsAreBounded(t *testing.T) {
	var w dedupWindows
	w.reset(1)
	for incarnation := range uint64(maxIncarnations + 1) {
		if !w.markReceived(9, incarnation, 1) {
			t.Fatalf("the first batch of incarnation %d was dropped", incarnation)
		}
	}
	for incarnation := range uint64(maxIncarnations) {
		if w.markReceived(9, incarnation+1, 1) {
			t.Fatalf("a duplicate from incarnation %d was accepted", incarnation+1)
		}
	}
	if n := len(w.nodes[9]); n != maxIncarnations {
		t.Fatalf("%d incarnations are tracked", n)
	}
}
