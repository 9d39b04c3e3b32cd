package sstable

import (
	"math"
	"sync/atomic"

	"github.com/maypok86/otter/v2"

	"github.com/scribe-ledger/scribe/merkle"
)

// A BlockCache is a size-bounded cache of decoded blocks and tiles, shared by many tables. It is
// safe for concurrent use. Cached data is immutable and on the heap, so it outlives its table. A
// nil BlockCache caches nothing.
//
// The cache uses W-TinyLFU: new items enter a small window and are retained only if they are
// accessed more often than the items that they would evict. A full scan therefore does not evict
// the working set of point reads. Single-pass scans (ScanOptions.NoFill) and large values (Value)
// bypass the cache.
//
// The inner nodes of leaf tiles take far longer to compute than a block takes to read. They therefore
// do not compete with blocks, but displace them, up to 1/innerShare of the cache. Warming adds
// inner nodes too, but displaces nothing (see warm.go).
type BlockCache struct {
	blocks    *otter.Cache[cacheKey, cacheValue]
	inners    *otter.Cache[cacheKey, *merkle.Inner]
	maxBytes  uint64
	tables    atomic.Uint64 // last table number issued; a reopened file gets a new one
	hits      atomic.Uint64
	misses    atomic.Uint64
	evictions atomic.Uint64
}

const (
	// cacheOverhead is the per-item cost of the cache's node, hash table slot, queues and frequency
	// sketch, rounded up to the allocator's size class.
	cacheOverhead = 136
	// cacheShare limits a single item to 1/cacheShare of the cache.
	cacheShare = 8
	innerShare = 2
	innerBytes = cacheOverhead + uint64(len(merkle.Inner{}))*merkle.HashSize
)

type cacheKey struct{ table, offset uint64 }

// A cacheValue is a decoded data block or its extract, a tile, a page, or an index partition or its summary.
type cacheValue struct {
	block   *dataBlock
	tile    []byte
	part    *partition
	summary *partitionSummary
	extract *extract
	page    *page
}

// memoryBytes returns the weight of c in the cache.
func (c cacheValue) memoryBytes() int {
	if c.block != nil {
		return cacheOverhead + c.block.memoryBytes()
	}
	if c.part != nil {
		return cacheOverhead + c.part.memory
	}
	if c.extract != nil {
		return cacheOverhead + c.extract.heads.memoryBytes()
	}
	if c.page != nil {
		return cacheOverhead + c.page.memoryBytes()
	}
	if c.summary != nil {
		return cacheOverhead + c.summary.memoryBytes()
	}
	return cacheOverhead + cap(c.tile)
}

// CacheStats is a snapshot of a BlockCache's counters.
type CacheStats struct {
	Hits, Misses uint64
	Evictions    uint64 // items evicted for lack of space, including those never admitted past the window
	Bytes        uint64 // current size
	MaxBytes     uint64
}

// DefaultCacheBytes is the default size of a BlockCache.
const DefaultCacheBytes = 64 << 20

// NewBlockCache returns a cache of at most maxBytes. If maxBytes is 0, it uses DefaultCacheBytes.
// If maxBytes is negative, it returns nil, which disables caching.
func NewBlockCache(maxBytes int64) *BlockCache {
	switch {
	case maxBytes < 0:
		return nil
	case maxBytes == 0:
		maxBytes = DefaultCacheBytes
	}
	c := &BlockCache{maxBytes: uint64(maxBytes)}
	c.blocks = otter.Must(&otter.Options[cacheKey, cacheValue]{
		MaximumWeight: uint64(maxBytes),
		Weigher: func(_ cacheKey, c cacheValue) uint32 {
			return uint32(min(c.memoryBytes(), math.MaxUint32))
		},
		OnAtomicDeletion: func(e otter.DeletionEvent[cacheKey, cacheValue]) {
			if e.WasEvicted() {
				c.evictions.Add(1)
			}
		},
		// Evict on the inserting goroutine, so that no goroutine outlives a call.
		Executor: func(f func()) { f() },
	})
	c.inners = otter.Must(&otter.Options[cacheKey, *merkle.Inner]{
		MaximumSize: max(1, int(c.maxBytes/innerShare/innerBytes)),
		Executor:    func(f func()) { f() },
	})
	return c
}

// Stats reports the cache's counters.
func (c *BlockCache) Stats() CacheStats {
	if c == nil {
		return CacheStats{}
	}
	return CacheStats{Hits: c.hits.Load(), Misses: c.misses.Load(), Evictions: c.evictions.Load(),
		Bytes: c.blocks.WeightedSize() + c.innersSize(), MaxBytes: c.maxBytes}
}

// newTable returns a unique number for a table's cache keys, or 0 for a nil cache.
func (c *BlockCache) newTable() uint64 {
	if c == nil {
		return 0
	}
	return c.tables.Add(1)
}

func (c *BlockCache) get(k cacheKey) (cacheValue, bool) {
	if c == nil {
		return cacheValue{}, false
	}
	v, ok := c.blocks.GetIfPresent(k)
	if ok {
		c.hits.Add(1)
	} else {
		c.misses.Add(1)
	}
	return v, ok
}

// contains reports whether k is cached, without affecting counters or eviction order.
func (c *BlockCache) contains(k cacheKey) bool {
	if c == nil {
		return false
	}
	_, ok := c.blocks.GetEntryQuietly(k)
	return ok
}

func (c *BlockCache) put(k cacheKey, v cacheValue) {
	if c != nil && uint64(v.memoryBytes()) <= c.maxBytes/cacheShare {
		c.blocks.Set(k, v)
	}
}

func (c *BlockCache) getInner(k cacheKey) (*merkle.Inner, bool) {
	if c == nil {
		return nil, false
	}
	return c.inners.GetIfPresent(k)
}

func (c *BlockCache) putInner(k cacheKey, in *merkle.Inner) {
	if c != nil && innerBytes <= c.maxBytes/cacheShare {
		c.inners.Set(k, in)
		c.resizeBlocks()
	}
}

// containsInner is like contains for the inner nodes of a tile.
func (c *BlockCache) containsInner(k cacheKey) bool {
	if c == nil {
		return false
	}
	_, ok := c.inners.GetEntryQuietly(k)
	return ok
}

// resizeBlocks gives blocks the capacity that inner nodes do not use.
func (c *BlockCache) resizeBlocks() { c.blocks.SetMaximum(c.maxBytes - c.innersSize()) }

func (c *BlockCache) innersSize() uint64 {
	return min(uint64(c.inners.EstimatedSize())*innerBytes, c.maxBytes/innerShare)
}

// scanBudget returns the number of bytes that a scan with IterOptions.Reuse may add to the cache. A
// scan over a fraction of the cache is then cached for next time, and a longer scan does not evict
// its own first blocks.
func (c *BlockCache) scanBudget() uint64 {
	if c == nil {
		return 0
	}
	return c.maxBytes / 4
}
