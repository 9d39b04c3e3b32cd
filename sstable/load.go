package sstable

import (
	"fmt"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

// partitionOverhead is the memory of a loaded partition in addition to its index and filter.
const partitionOverhead = 200

// A blockRef identifies data block i of a partition.
type blockRef struct {
	p *partition
	i int
}

func (at blockRef) handle() segfile.Handle { return at.p.blockHandle(at.i) }

func (at blockRef) firstOrdinal() uint64 { return at.p.firstOrdinal(at.i) }

// getPartition returns partition n from memory if the partitions are resident, and otherwise from
// the cache or the source.
func (t *Table) getPartition(n int, fill bool) (*partition, error) {
	if p := t.parts.get(n); p != nil {
		return p, nil
	}
	if slot := t.parts.slot(n); slot != nil {
		p, err := t.loadPartition(n)
		if err != nil {
			return nil, err
		}
		slot.Store(p)
		return p, nil
	}
	key := cacheKey{t.number, t.top.parts[n].index.Offset}
	if c, ok := t.cache.get(key); ok {
		return c.part, nil
	}
	p, err := t.loadPartition(n)
	if err == nil && fill {
		t.cache.put(key, cacheValue{part: p})
	}
	return p, err
}

// loadPartition reads a partition and validates it against the top level.
func (t *Table) loadPartition(n int) (*partition, error) {
	ref := &t.top.parts[n]
	b, err := t.file.Block(ref.index, nil)
	if err != nil {
		return nil, err
	}
	p := &partition{number: n, ref: ref, memory: cap(b) + partitionOverhead}
	if p.blockIndex, err = parseIndex(b, &ref.indexBounds); err != nil {
		return nil, t.corruptError(ref.index.Offset, err)
	}
	if ref.filter.Length == 0 {
		return p, nil
	}
	if b, err = t.file.Block(ref.filter, nil); err != nil {
		return nil, err
	}
	if p.filter, err = parseFilter(b); err != nil {
		return nil, t.corruptError(ref.filter.Offset, err)
	}
	p.memory += cap(b)
	return p, nil
}

// loadAllPartitions claims memory for all partitions, and loads them if the budget grants it. After
// a later grant, getPartition loads them one at a time.
func (t *Table) loadAllPartitions() error {
	t.budget.file(&t.parts.claim)
	for n := range t.top.parts {
		if t.parts.slot(n) == nil {
			return nil
		}
		if _, err := t.getPartition(n, false); err != nil {
			return err
		}
	}
	return nil
}

// blockOf returns the block for (key, seq). The table must have at least one key.
func (t *Table) blockOf(key []byte, seq uint64, fill bool) (blockRef, error) {
	p, err := t.getPartition(t.top.search(key, seq), fill)
	if err != nil {
		return blockRef{}, err
	}
	return blockRef{p, p.search(key, seq)}, nil
}

// blockOfOrdinal returns the block that contains ordinal.
func (t *Table) blockOfOrdinal(ordinal uint64, fill bool) (blockRef, error) {
	p, err := t.getPartition(t.top.byOrdinal(ordinal), fill)
	if err != nil {
		return blockRef{}, err
	}
	return blockRef{p, p.byOrdinal(ordinal)}, nil
}

// getBlock returns a data block, decoded and validated against the index. If fill is set, it caches
// the block.
func (t *Table) getBlock(at blockRef, fill bool) (*dataBlock, error) {
	if b := t.cachedBlock(at); b != nil {
		return b, nil
	}
	b, err := t.readBlockInto(at, new(dataBlock))
	if err == nil && fill {
		t.cache.put(t.cacheKey(at), cacheValue{block: b})
	}
	return b, err
}

func (t *Table) cacheKey(at blockRef) cacheKey { return cacheKey{t.number, at.handle().Offset} }

// cachedBlock returns a data block from the cache, or nil.
func (t *Table) cachedBlock(at blockRef) *dataBlock {
	c, _ := t.cache.get(t.cacheKey(at))
	return c.block
}

// readBlockInto reads a data block into b, bypassing the cache. It reuses b's memory if that is
// large enough.
func (t *Table) readBlockInto(at blockRef, b *dataBlock) (*dataBlock, error) {
	h := at.handle()
	raw, err := t.file.Block(h, b.data)
	if err != nil {
		return nil, err
	}
	err = b.decode(raw, t.props.FirstSeq, t.props.LastSeq)
	if err != nil {
		return nil, t.corruptError(h.Offset, err)
	}
	if err := t.checkBlock(at, b); err != nil {
		return nil, t.corruptError(h.Offset, err)
	}
	return b, nil
}

// checkBlock validates a decoded block against the index. Every searched block must match its index
// range, or corruption could be mistaken for an absent key.
func (t *Table) checkBlock(at blockRef, b *dataBlock) error {
	first, end := at.p.ordinalRange(at.i)
	if uint64(b.count) != end-first {
		return fmt.Errorf("block has %d entries, but the index records %d", b.count, end-first)
	}
	// the block is ordered, so its first entry determines the kind of all
	if (b.op(0) == tlog.OpSegment) == at.p.ref.keyed {
		return fmt.Errorf("block and its partition disagree on whether they hold segment entries or keys")
	}
	if !at.p.ref.keyed {
		return nil
	}
	if err := b.checkSeparators(at.p, at.i, at.i); err != nil {
		return err
	}
	if (first == t.props.segments && b.compareKey(0, t.props.MinKey) != 0) ||
		(end == t.props.Entries && b.compareKey(b.count-1, t.props.MaxKey) != 0) {
		return fmt.Errorf("block's first or last key does not match the segment's key range")
	}
	return nil
}

// checkSeparators checks that b's entries belong in the data blocks first to last of p.
func (b *dataBlock) checkSeparators(p *partition, first, last int) error {
	if sep := p.separatorOf(first); b.compare(0, sep.key, sep.seq) < 0 {
		return fmt.Errorf("block begins before its separator in the index")
	}
	if sep, ok := p.nextSeparator(last); ok && b.compare(b.count-1, sep.key, sep.seq) >= 0 {
		return fmt.Errorf("block ends after the next block's separator in the index")
	}
	return nil
}

// getTile returns tile i of an array, using the cache.
func (t *Table) getTile(a tileArray, i uint64, fill bool) ([]byte, error) {
	h := a.tileHandle(i)
	key := cacheKey{t.number, h.Offset}
	if c, ok := t.cache.get(key); ok {
		return c.tile, nil
	}
	b, err := t.readTile(a, i, nil)
	if err != nil {
		return nil, err
	}
	if fill {
		t.cache.put(key, cacheValue{tile: b})
	}
	return b, nil
}

// getSectionTile returns a block of a section, using the cache.
func (t *Table) getSectionTile(section uint32, h segfile.Handle) (_ []byte, err error) {
	key := cacheKey{t.number, h.Offset + 1} // a corrupt handle must not find a tile of an array
	c, _ := t.cache.get(key)
	if c.tile == nil {
		if c.tile, err = t.file.SectionBlock(section, h, nil); err != nil {
			return nil, err
		}
		t.cache.put(key, cacheValue{tile: c.tile})
	}
	return c.tile, nil
}

// readTile reads tile i of an array from the source. It reuses buf if it is large enough.
func (t *Table) readTile(a tileArray, i uint64, buf []byte) ([]byte, error) {
	h := a.tileHandle(i)
	b, err := t.file.Block(h, buf[:0])
	if err != nil {
		return nil, err
	}
	if uint64(len(b)) != h.Length-segfile.BlockOverhead {
		// Tiles are never compressed, and callers index them without checking the length.
		return nil, t.corruptError(h.Offset, fmt.Errorf("tile of %d bytes does not match its block of %d bytes", len(b), h.Length))
	}
	return b, nil
}
