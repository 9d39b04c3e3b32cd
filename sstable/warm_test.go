package sstable

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
)

// modelOfTiles returns a segment of exactly this many complete leaf tiles.
func modelOfTiles(tiles int) *model {
	var entries []Entry
	for i := range tiles * merkle.TileWidth {
		entries = append(entries, put(fmt.Sprintf("key-%06d", i), nil))
	}
	return newModel(0, entries)
}

// cachedTiles returns the tiles of table whose inner nodes are cached.
func cachedTiles(table *Table) (tiles []uint64) {
	for tile := range table.leaves.tileCount() {
		if table.cache.containsInner(table.innerKey(tile)) {
			tiles = append(tiles, tile)
		}
	}
	return tiles
}

func warmAll(t *testing.T, table *Table) int {
	t.Helper()
	warmed, err := table.WarmTiles(math.MaxInt)
	testkit.NoError(t, err)
	return warmed
}

// checkProofs verifies a proof in every tile.
func checkProofs(t *testing.T, m *model, table *Table) {
	t.Helper()
	size := uint64(len(m.entries))
	for ordinal := uint64(0); ordinal < size; ordinal += 101 {
		proof, err := table.Inclusion(ordinal)
		testkit.NoError(t, err)
		testkit.NoError(t, merkle.VerifyInclusion(m.entries[ordinal].Leaf, ordinal, size, proof, table.Info().Root))
	}
}

func TestWarmTilesResumes(t *testing.T) {
	m := modelOfTiles(6)
	file, _ := m.build(t, WriterOptions{})
	table := open(t, file, Options{Cache: NewBlockCache(0)})
	_, err := table.Inclusion(merkle.TileWidth) // caches tile 1
	testkit.NoError(t, err)
	for _, want := range []int{3, 2, 0} {
		if warmed, err := table.WarmTiles(3); warmed != want || err != nil {
			t.Fatalf("warmed %d tiles, want %d: %v", warmed, want, err)
		}
	}
	checkProofs(t, m, table)
	if warmed := warmAll(t, open(t, file, Options{})); warmed != 0 {
		t.Errorf("warmed %d tiles without a cache", warmed)
	}
}

// TestWarmingStopsAtCapacity warms and writes segments on both sides of the inner nodes' share.
func TestWarmingStopsAtCapacity(t *testing.T) {
	const capacity = 40
	for _, tiles := range []int{capacity - 1, capacity, capacity + 1} {
		m := modelOfTiles(tiles)
		for _, isWritten := range []bool{false, true} {
			c := NewBlockCache(int64(capacity * innerBytes * innerShare))
			var written *WrittenTiles
			if isWritten {
				written = c.NewWrittenTiles()
			}
			file, _ := m.build(t, WriterOptions{Tiles: written})
			table := open(t, file, Options{Cache: c})
			table.AdoptTiles(written)
			if !isWritten {
				warmAll(t, table)
			}
			// The last cached tile shows that no tile has displaced an earlier one.
			want := min(tiles, capacity)
			got := cachedTiles(table)
			if len(got) != want || got[want-1] != uint64(want-1) || c.Stats().Bytes != uint64(want)*innerBytes {
				t.Fatalf("%d tiles, written %t: cached %v in %d bytes", tiles, isWritten, got, c.Stats().Bytes)
			}
			checkProofs(t, m, table)
		}
	}
}

func TestWarmingDisplacesNoBlock(t *testing.T) {
	const size, freeTiles = 1 << 20, 3
	c := NewBlockCache(size)
	for i := range uint64(16) {
		c.put(cacheKey{99, i}, tileOf(int(size-warmHeadroom-freeTiles*innerBytes)/16))
	}
	m := modelOfTiles(60)
	file, _ := m.build(t, WriterOptions{})
	if warmed := warmAll(t, open(t, file, Options{Cache: c})); warmed != freeTiles {
		t.Errorf("warmed %d tiles, want %d", warmed, freeTiles)
	}
	before := c.Stats()
	m.build(t, WriterOptions{Tiles: c.NewWrittenTiles()})
	if after := c.Stats(); after != before || after.Evictions != 0 {
		t.Errorf("got %+v before a write and %+v after it", before, after)
	}
}

func TestDropFreesCapacityForWarming(t *testing.T) {
	const capacity = 40
	c := NewBlockCache(int64(capacity * innerBytes * innerShare))
	file, _ := modelOfTiles(30).build(t, WriterOptions{})
	old, next := open(t, file, Options{Cache: c}), open(t, file, Options{Cache: c})
	warmAll(t, old)
	if warmed := warmAll(t, next); warmed != 10 {
		t.Fatalf("warmed %d tiles beside the old table, want 10", warmed)
	}
	_, err := old.At(0, false) // caches a block
	testkit.NoError(t, err)
	c.Drop(old)
	if got := c.Stats().Bytes; got != 10*innerBytes || c.blocks.GetMaximum() != c.maxBytes-got {
		t.Errorf("%d bytes are left, and blocks may use %d", got, c.blocks.GetMaximum())
	}
	if warmed := warmAll(t, next); warmed != 20 {
		t.Errorf("warmed %d tiles after the drop, want 20", warmed)
	}
}

func TestCorruptTileIsNotWarmed(t *testing.T) {
	for _, hasValidChecksum := range []bool{false, true} {
		file, info := modelOfTiles(3).build(t, WriterOptions{})
		h := open(t, file, Options{}).leaves.tileHandle(1)
		file[h.Offset+segfile.BlockOverhead] ^= 1
		if hasValidChecksum {
			resumBlock(file, saltOf(info.ID), h)
		}
		table := open(t, file, Options{Cache: NewBlockCache(0)})
		if _, err := table.WarmTiles(3); !isCorrupt(err) {
			t.Errorf("warming gives %v, want corruption", err)
		}
		if warmed := warmAll(t, table); warmed != 0 || !slices.Equal(cachedTiles(table), []uint64{0}) {
			t.Errorf("cached tiles %v, want only tile 0", cachedTiles(table))
		}
		if _, err := table.Inclusion(merkle.TileWidth); !isCorrupt(err) {
			t.Errorf("a proof gives %v, want corruption", err)
		}
	}
}

// A leafFlipper corrupts the second leaf tile on its way out of the scratch file.
type leafFlipper struct{ memoryScratch }

func (s *leafFlipper) ReadAt(p []byte, off int64) (int, error) {
	n, err := s.memoryScratch.ReadAt(p, off)
	if off == leafTileBytes {
		p[0] ^= 1
	}
	return n, err
}

func TestWrittenTilesMustMatchTheFile(t *testing.T) {
	c := NewBlockCache(0)
	written := c.NewWrittenTiles()
	file, _ := modelOfTiles(3).build(t, WriterOptions{Tiles: written, Scratch: new(leafFlipper)})
	table := open(t, file, Options{Cache: c})
	table.AdoptTiles(written)
	if got := cachedTiles(table); !slices.Equal(got, []uint64{0, 2}) {
		t.Errorf("cached tiles %v, want 0 and 2", got)
	}
	if _, err := table.Inclusion(merkle.TileWidth); !isCorrupt(err) {
		t.Errorf("a proof gives %v, want corruption", err)
	}

	written = c.NewWrittenTiles()
	tiledModel().build(t, WriterOptions{Tiles: written})
	table = open(t, file, Options{Cache: c})
	table.AdoptTiles(written)
	if got := cachedTiles(table); len(got) != 0 {
		t.Errorf("adopted tiles %v of another segment", got)
	}
}

func TestDiscardWrittenTiles(t *testing.T) {
	c := NewBlockCache(0)
	written := c.NewWrittenTiles()
	modelOfTiles(3).build(t, WriterOptions{Tiles: written})
	before := c.Stats().Bytes
	written.Discard()
	if after := c.Stats().Bytes; before != 3*innerBytes || after != 0 {
		t.Errorf("the cache has %d bytes before the discard and %d after it", before, after)
	}
}
