package sstable

import "math"

// A cursor is positioned on a put or delete of a table, or is invalid (b is nil). It has no bounds;
// Iter enforces them. After an error it stays invalid.
type cursor struct {
	t    *Table
	fill bool
	at   blockRef
	i    int // position in the block
	b    *dataBlock
	err  error

	ahead readAhead

	// With reuse, once the scan has used its cache budget it bypasses the cache and reads each
	// block into the previous block's memory.
	reuse  bool
	filled uint64 // bytes offered to the cache
	own    *dataBlock
}

func (c *cursor) isValid() bool { return c.b != nil }

func (c *cursor) seq() uint64 { return c.b.seq(c.i) }

// compareKey compares the current key with key.
func (c *cursor) compareKey(key []byte) int { return c.b.compareKey(c.i, key) }

// key returns a copy of the current key.
func (c *cursor) key() []byte { return c.b.appendKey(nil, c.i) }

// ordinal returns the cursor's position in segment order.
func (c *cursor) ordinal() uint64 { return c.at.firstOrdinal() + uint64(c.i) }

// loadBlock makes block i of partition p current. i may be -1 or p.count to enter an adjacent
// partition. The cursor becomes invalid outside the blocks of puts and deletes.
func (c *cursor) loadBlock(p *partition, i int) bool {
	number := p.number
	switch {
	case i < 0:
		number--
	case i == p.count:
		number++
	}
	if c.err != nil || number < c.t.top.keyed || number == len(c.t.top.parts) {
		c.b = nil
		return false
	}
	if number != p.number {
		if p, c.err = c.t.getPartition(number, c.fill); c.err != nil {
			c.b = nil
			return false
		}
		if i < 0 {
			i = p.count - 1
		} else {
			i = 0
		}
	}
	if c.b != nil && c.at.p.number == p.number && c.at.i == i {
		return true
	}
	c.at = blockRef{p, i}
	c.ahead.beforeRead(c.t, c.at)
	if c.b, c.err = c.readBlock(); c.err != nil {
		c.b = nil
	}
	return c.err == nil
}

// readBlock returns the block at the cursor's position.
func (c *cursor) readBlock() (*dataBlock, error) {
	if !c.reuse {
		return c.t.getBlock(c.at, c.fill)
	}
	if b := c.t.cachedBlock(c.at); b != nil {
		return b, nil
	}
	if c.fill && c.filled < c.t.cache.scanBudget() {
		b, err := c.t.readBlockInto(c.at, new(dataBlock))
		if err == nil {
			c.filled += uint64(b.memoryBytes())
			c.t.cache.put(c.t.cacheKey(c.at), cacheValue{block: b})
		}
		return b, err
	}
	if c.own == nil {
		c.own = new(dataBlock)
	}
	return c.t.readBlockInto(c.at, c.own)
}

// readPartition returns partition n, or nil on error or if the table has no keys.
func (c *cursor) readPartition(n int) (p *partition) {
	if c.err == nil && c.t.props.keys > 0 {
		p, c.err = c.t.getPartition(n, c.fill)
	}
	if p == nil || c.err != nil {
		c.b = nil
		return nil
	}
	return p
}

func (c *cursor) first() bool {
	c.i = 0
	p := c.readPartition(c.t.top.keyed)
	return p != nil && c.loadBlock(p, 0)
}

func (c *cursor) last() bool {
	p := c.readPartition(len(c.t.top.parts) - 1)
	if p == nil || !c.loadBlock(p, p.count-1) {
		return false
	}
	c.i = c.b.count - 1
	return true
}

func (c *cursor) next() bool {
	if c.i++; c.i < c.b.count {
		return true
	}
	c.i = 0
	return c.loadBlock(c.at.p, c.at.i+1)
}

func (c *cursor) prev() bool {
	if c.i > 0 {
		c.i--
		return true
	}
	if !c.loadBlock(c.at.p, c.at.i-1) {
		return false
	}
	c.i = c.b.count - 1
	return true
}

// blockCovers reports whether the target of seek(key, seq) is in the current block, without
// consulting the index.
func (c *cursor) blockCovers(key []byte, seq uint64) bool {
	return c.b != nil && c.b.compare(0, key, seq) <= 0 && c.b.compare(c.b.count-1, key, seq) >= 0
}

// seek moves to the first entry at or after (key, seq), by ascending key and descending seq.
func (c *cursor) seek(key []byte, seq uint64) bool {
	if c.t.props.keys == 0 {
		c.b = nil
		return false
	}
	if !c.blockCovers(key, seq) {
		p := c.readPartition(c.t.top.search(key, seq))
		if p == nil || !c.loadBlock(p, p.search(key, seq)) {
			return false
		}
	}
	if c.i = c.b.search(key, seq); c.i == c.b.count {
		c.i = 0
		return c.loadBlock(c.at.p, c.at.i+1)
	}
	return true
}

// seekBefore moves to the last entry whose key is before key.
func (c *cursor) seekBefore(key []byte) bool {
	if c.seek(key, math.MaxUint64) {
		return c.prev()
	}
	return c.err == nil && c.last()
}

// seekPast moves to the first entry after all versions of key, which must be the current key.
func (c *cursor) seekPast(key []byte) bool {
	for range 8 { // most keys have few versions, so try stepping first
		if !c.next() || c.compareKey(key) != 0 {
			return c.isValid()
		}
	}
	return c.seek(append(key[:len(key):len(key)], 0), math.MaxUint64) // the smallest greater key
}

// prevKey moves to the last entry before all versions of key, which must be the current key.
func (c *cursor) prevKey(key []byte) bool {
	for range 8 {
		if !c.prev() || c.compareKey(key) != 0 {
			return c.isValid()
		}
	}
	return c.seekBefore(key)
}

// seekNewest moves to the newest version of key with a seq of at most asOf. The cursor must be on
// the oldest version of key, and that version's seq must be at most asOf.
func (c *cursor) seekNewest(key []byte, asOf uint64) bool {
	for c.i > 0 { // try the current block first
		if c.b.compareKey(c.i-1, key) != 0 || c.b.seq(c.i-1) > asOf {
			return true
		}
		c.i--
	}
	return c.seek(key, asOf)
}
