package archive_test

import (
	"context"
	"slices"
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

// nameStore keeps only the names of its objects, because objstore.Mem is slow with thousands.
type nameStore struct {
	objstore.Store
	names map[string]bool
	lists int
}

func (s *nameStore) Put(_ context.Context, key string, _ objstore.Body, _ objstore.PutOptions) (objstore.Object, error) {
	s.names[key] = true
	return objstore.Object{Key: key}, nil
}

func (s *nameStore) List(_ context.Context, prefix, after string, _ int) (page objstore.Page, _ error) {
	s.lists++
	for name := range s.names {
		if strings.HasPrefix(name, prefix) && name > after {
			page.Objects = append(page.Objects, objstore.Object{Key: name})
		}
	}
	slices.SortFunc(page.Objects, func(a, b objstore.Object) int { return strings.Compare(a.Key, b.Key) })
	if len(page.Objects) > objstore.MaxListed {
		page.Objects = page.Objects[:objstore.MaxListed]
		page.Next = page.Objects[objstore.MaxListed-1].Key
	}
	return page, nil
}

func TestTileRepairResumesInLargeTree(t *testing.T) {
	s := &nameStore{names: make(map[string]bool)}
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
	delete(s.names, objstore.TileName(merkle.Tile{Index: 16_999, Width: merkle.TileWidth}))
	s.lists = 0
	expect(0)
	if s.lists > 17 {
		t.Errorf("%d listings in one run", s.lists)
	}
	expect(1)
}
