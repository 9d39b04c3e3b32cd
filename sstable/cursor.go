package sstable

// A cursor is positioned on a put or delete of a table, or is invalid (b is nil). After an error
// it stays invalid.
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

// compareKey compares the current key with key.
func (c *cursor) compareKey(key []byte) int { return c.b.compareKey(c.i, key) }

// ordinal returns the cursor's position in segment order.
func (c *cursor) ordinal() uint64 { return c.at.firstOrdinal() + uint64(c.i) }

// loadBlock makes block i of partition p current. i may be p.count to enter the next partition. The
// cursor becomes invalid after the last block.
func (c *cursor) loadBlock(p *partition, i int) bool {
	if i == p.count {
		if p.number+1 == len(c.t.top.parts) {
			c.b = nil
			return false
		}
		p, i = c.readPartition(p.number+1), 0
		if p == nil {
			return false
		}
	}
	if c.b != nil && c.at.p.number == p.number && c.at.i == i {
		return true
	}
	c.at = blockRef{p, i}
	c.ahead.beforeRead(c.t, c.at)
	c.b, c.err = c.readBlock()
	if c.err != nil {
		c.b = nil
	}
	return c.err == nil
}

// readBlock returns the block at the cursor's position.
func (c *cursor) readBlock() (*dataBlock, error) {
	if b := c.t.cachedBlock(c.at); b != nil {
		return b, nil
	}
	b, err := c.readUncached()
	if err != nil {
		return b, err
	}
	c.cacheOwn()
	return b, nil
}

// readUncached reads the block at the cursor's position into c.own.
func (c *cursor) readUncached() (*dataBlock, error) {
	if c.own == nil || !c.reuse {
		c.own = new(dataBlock)
	}
	return c.t.readBlockInto(c.at, c.own)
}

func (c *cursor) canCache() bool {
	return c.fill && c.t.cache != nil && (!c.reuse || c.filled < c.t.cache.scanBudget())
}

// cacheOwn hands the block c.own over to the cache, if the budget allows it.
func (c *cursor) cacheOwn() {
	if c.canCache() {
		c.addToCache(c.t.cacheKey(c.at), cacheValue{block: c.own})
		c.own = nil
	}
}

func (c *cursor) addToCache(key cacheKey, v cacheValue) {
	c.filled += uint64(v.memoryBytes())
	c.t.cache.put(key, v)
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

func (c *cursor) next() bool {
	c.i++
	if c.i < c.b.count {
		return true
	}
	c.i = 0
	return c.loadBlock(c.at.p, c.at.i+1)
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
	c.i = c.b.search(key, seq)
	if c.i == c.b.count {
		c.i = 0
		return c.loadBlock(c.at.p, c.at.i+1)
	}
	return true
}
