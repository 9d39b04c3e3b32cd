package archive_test

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestTileRepairRestoresEachTile(t *testing.T) {
	h, s := newHistory().grow(700, 0), newClaimedStore(t, objstore.MemOptions{})
	intact := newClaimedStore(t, objstore.MemOptions{})
	for _, store := range []objstore.Store{s, intact} {
		if err := h.publish(store, 700); err != nil {
			t.Fatal(err)
		}
	}
	for name := range contents(t, intact) {
		if !strings.HasPrefix(name, objstore.TilePrefix) {
			continue
		}
		if err := s.Delete(t.Context(), name); err != nil {
			t.Fatal(err)
		}
		written, err := archive.TileRepair{Tree: h, Size: 700}.Run(t.Context(), s, new(int))
		if written != 1 || err != nil {
			t.Fatalf("without %s: %d tiles written: %v", name, written, err)
		}
		sameObjects(t, intact, s)
	}
}

// stubTiles is a tree of any size whose tiles have one hash each.
type stubTiles struct{ archive.HashReader }

func (stubTiles) TileHashes(merkle.Tile) ([]merkle.Hash, error) { return make([]merkle.Hash, 1), nil }

func TestTileRepairResumesInLargeTree(t *testing.T) {
	s := newClaimedStore(t, objstore.MemOptions{})
	repair := archive.TileRepair{Tree: stubTiles{}, Size: 17_000 * merkle.TileWidth}
	cursor := 0
	expect := func(want int) {
		t.Helper()
		written, err := repair.Run(t.Context(), s, &cursor)
		if written != want || err != nil {
			t.Fatalf("%d tiles written, want %d: %v", written, want, err)
		}
	}
	expect(17_000 + 67 + 1)
	if err := s.Delete(t.Context(), objstore.TileName(merkle.Tile{Index: 16_999, Width: merkle.TileWidth})); err != nil {
		t.Fatal(err)
	}
	before := s.Count(objstore.OpList)
	expect(0)
	if lists := s.Count(objstore.OpList) - before; lists > 17 {
		t.Errorf("%d listings in one run", lists)
	}
	expect(1)
}
