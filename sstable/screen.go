package sstable

// Screen reports whether Get may find key, judging only by what is in memory. hash is HashKey(key).
// needsPartition indicates that Get would have to read a partition that is not resident.
func (t *Table) Screen(key []byte, hash, maxSeq uint64) (mayContain, needsPartition bool) {
	if !t.isInKeyRange(key) {
		return false, false
	}
	n := t.top.search(key, maxSeq)
	if p := t.parts.get(n); p != nil {
		return p.filter.mayContain(hash), false
	}
	if t.parts.slot(n) != nil {
		return true, false // The partition stays in memory after its first use.
	}
	if c, ok := t.cache.get(cacheKey{t.number, t.top.parts[n].index.Offset}); ok {
		return c.part.filter.mayContain(hash), false
	}
	return true, true
}
