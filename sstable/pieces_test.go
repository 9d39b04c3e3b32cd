package sstable

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
)

// TestVerificationInPieces verifies the pieces concurrently in reverse order. Every entry must be
// visited, in order within its piece, and keys that span pieces must be counted once.
func TestVerificationInPieces(t *testing.T) {
	var entries []Entry
	for i := range 900 {
		entries = append(entries, put(fmt.Sprintf("key %03d", i/7), []byte{byte(i), byte(i >> 8)}))
	}
	m := newModel(1000, entries)
	for _, blocks := range []int{1, 3, 1000} {
		file, info := m.build(t, WriterOptions{BlockBytes: 200, PartitionBlocks: blocks})
		v, err := open(t, file, Options{}).Verification()
		if err != nil {
			t.Fatal(err)
		}
		v.OwnTree = true
		leaves := make([]merkle.Hash, len(m.entries))
		var wg sync.WaitGroup
		for n := range v.Pieces() {
			n := v.Pieces() - 1 - n
			wg.Go(func() {
				at, end := v.Ordinals(n)
				err := v.Piece(t.Context(), n, func(e *Entry) merkle.Hash {
					leaves[at] = e.LeafHash()
					at++
					return leaves[at-1]
				})
				if err != nil || at != end {
					t.Errorf("piece %d ends at %d of %d: %v", n, at, end, err)
				}
			})
		}
		wg.Wait()
		if err := v.Finish(t.Context()); err != nil {
			t.Errorf("%d blocks a partition: %v", blocks, err)
		}
		if root := merkle.RootOf(leaves); root != info.Root || v.Pieces() > 1 != (blocks < 1000) {
			t.Errorf("%d pieces give root %s, want %s", v.Pieces(), root, info.Root)
		}
	}
}

// TestVerificationRequiresAllPieces checks that Finish fails if a piece was skipped.
func TestVerificationRequiresAllPieces(t *testing.T) {
	file, _ := smallModel().build(t, smallOptions)
	v, err := open(t, file, Options{}).Verification()
	if err != nil {
		t.Fatal(err)
	}
	for n := 1; n < v.Pieces(); n++ {
		if err := v.Piece(t.Context(), n, nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := v.Finish(t.Context()); !isCorrupt(err) {
		t.Errorf("without the first piece: %v", err)
	}
}

func TestBlockOf(t *testing.T) {
	file, info := tiledModel().build(t, WriterOptions{BlockBytes: 500})
	table := open(t, file, Options{})
	var all []*BlockInfo
	if err := table.Blocks(func(b *BlockInfo) error { all = append(all, b); return nil }); err != nil {
		t.Fatal(err)
	}
	for ordinal := range info.Entries {
		b, err := table.BlockOf(ordinal)
		if err != nil {
			t.Fatal(err)
		}
		i := slices.IndexFunc(all, func(o *BlockInfo) bool { return o.Offset == b.Offset })
		if i < 0 || ordinal < all[i].FirstOrdinal || ordinal >= all[i].FirstOrdinal+all[i].Entries {
			t.Fatalf("ordinal %d is in %+v", ordinal, b)
		}
	}
	if _, err := table.BlockOf(info.Entries); err == nil {
		t.Error("found a block after the last one")
	}
}
