package sstable

import (
	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/merkle"
)

// The first proof in a leaf tile computes the tile's inner nodes, which takes 255 hashes. Warming
// caches them before a proof asks: either a Writer keeps the nodes that it computes for the root
// (WrittenTiles), or the table reads its tiles (Table.WarmTiles). Both use only free capacity, and
// cover only complete tiles, because Open has already read an incomplete one.

// warmHeadroom is the capacity that warming leaves free. It exceeds the gap that an eviction
// usually leaves in a full cache, and the page of the upper tree that verifying a tile may load.
const warmHeadroom = 64 << 10

// canWarm reports whether the inner nodes of another tile fit without an eviction.
func (c *BlockCache) canWarm() bool {
	if c == nil {
		return false
	}
	inners := c.innersSize() + innerBytes
	return inners <= c.maxBytes/innerShare && c.blocks.WeightedSize()+inners+warmHeadroom <= c.maxBytes
}

// Drop removes the cached data of tables, which remain readable. It visits every item of the cache.
func (c *BlockCache) Drop(tables ...*Table) {
	if c == nil {
		return
	}
	isDropped := make(map[uint64]bool, len(tables))
	for _, t := range tables {
		isDropped[t.number] = true
	}
	for k := range c.inners.All() {
		if isDropped[k.table] {
			c.inners.Invalidate(k)
		}
	}
	for k := range c.blocks.All() {
		if isDropped[k.table] {
			c.blocks.Invalidate(k)
		}
	}
	c.resizeBlocks()
}

// WarmTiles reads and verifies up to limit more leaf tiles from the source, and caches their inner
// nodes. It returns their number, which is below limit if no tile is left or the cache has no free
// capacity. The next call resumes where this one stopped, but an error ends the table's warming
// permanently. Calls of WarmTiles must not be concurrent with each other.
func (t *Table) WarmTiles(limit int) (warmed int, err error) {
	for ; warmed < limit && t.isCompleteTile(t.nextWarmTile); t.nextWarmTile++ {
		if t.cache.containsInner(t.innerKey(t.nextWarmTile)) {
			continue
		}
		if !t.cache.canWarm() {
			break
		}
		if _, _, err := (treeTiles{t}).Inner(t.nextWarmTile); err != nil {
			t.nextWarmTile = t.leaves.tileCount()
			return warmed, err
		}
		warmed++
	}
	return warmed, nil
}

// WrittenTiles keeps the inner nodes that one Writer computes, until a table adopts them. The nodes
// are stored in a BlockCache and count toward its size, but no read finds them. A nil WrittenTiles
// keeps nothing. It is not safe for concurrent use.
type WrittenTiles struct {
	cache  *BlockCache
	number uint64   // takes the place of a table's number in cache keys
	sums   []uint64 // checksums of the leaves of the kept tiles, which are the segment's first
}

// NewWrittenTiles returns a value for WriterOptions.Tiles. The caller must pass it to
// Table.AdoptTiles, or call its Discard.
func (c *BlockCache) NewWrittenTiles() *WrittenTiles {
	if c == nil {
		return nil
	}
	return &WrittenTiles{cache: c, number: c.newTable()}
}

func (w *WrittenTiles) key(tile uint64) cacheKey { return cacheKey{w.number, tile} }

// hashTile returns the hash of a complete tile. It keeps the inner nodes, unless the cache lacks
// capacity for this tile or lacked it for an earlier one.
func (w *WrittenTiles) hashTile(tile uint64, leaves []byte) merkle.Hash {
	canKeep := w != nil && tile == uint64(len(w.sums)) && w.cache.canWarm()
	if !canKeep {
		return merkle.RootOf(splitHashes(leaves))
	}
	in := merkle.InnerOf(splitHashes(leaves))
	w.cache.putInner(w.key(tile), in)
	w.sums = append(w.sums, xxhash.Sum64(leaves))
	return in.Root()
}

// checkStored forgets a tile unless the file receives the leaves that were hashed. The scratch file
// has no checksums, and cached nodes would keep a read from noticing that it has changed a leaf.
func (w *WrittenTiles) checkStored(tile uint64, leaves []byte) {
	isKept := w != nil && tile < uint64(len(w.sums))
	if isKept && xxhash.Sum64(leaves) != w.sums[tile] {
		w.cache.inners.Invalidate(w.key(tile))
	}
}

// Discard removes the nodes from the cache. It has no effect once a table has adopted them.
func (w *WrittenTiles) Discard() {
	if w == nil {
		return
	}
	for tile := range uint64(len(w.sums)) {
		w.cache.inners.Invalidate(w.key(tile))
	}
	w.sums = nil
	w.cache.resizeBlocks()
}

// AdoptTiles makes the nodes in w available to t's proofs. The Writer of t's file must have filled
// w. Nodes that do not match the upper tree, which Open has verified, are discarded.
func (t *Table) AdoptTiles(w *WrittenTiles) {
	defer w.Discard()
	if w == nil || w.cache != t.cache {
		return
	}
	for tile := range uint64(len(w.sums)) {
		in, wasCached := t.cache.inners.Invalidate(w.key(tile))
		if !wasCached {
			continue
		}
		// After an error, the read that needs the tile reports it.
		if want, err := t.tileNode(tile); err == nil && in.Root() == want {
			t.cache.inners.Set(t.innerKey(tile), in)
		}
	}
}
