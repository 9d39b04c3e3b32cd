package sstable

import (
	"slices"

	"github.com/scribe-ledger/scribe/segfile"
)

// gatherGap is the largest gap between two blocks that is prefetched along with them, because a
// separate request would cost more.
const gatherGap = 32 << 10

// Gather visits the entries with seqs [first, first+n), which must be in the segment, in no
// particular order. It takes them from a seq-ordered copy if copies, which may be nil, has one.
// Otherwise it reads each relevant block once, concurrently if the source supports prefetching.
// Entries have ValueHash but no Value, and are valid only until visit returns.
func (t *Table) Gather(first uint64, n int, copies *Transposer, visit func(*Entry) error) error {
	var e Entry
	visits := t.newTally()
	var ordinals []uint64
	var seqs ordinalReader
	copied := newCopyReader(copies, t.selectAll())
	for seq := first; seq < first+uint64(n); seq++ {
		if r := copied.find(seq, true); r != nil {
			if err := t.fillFromRecord(&e, seq, r, visits); err != nil {
				return err
			}
			e.Sum()
			e.Value = nil
			if err := visit(&e); err != nil {
				return err
			}
			continue
		}
		ordinal, err := seqs.read(t, seq)
		if err != nil {
			return err
		}
		ordinals = append(ordinals, ordinal)
	}
	slices.Sort(ordinals)
	blocks, misses, err := t.prefetchOrdinals(ordinals)
	if err != nil {
		return err
	}
	if err := t.visitOrdinals(ordinals, visit); err != nil {
		return err
	}
	copied.charge(first, misses*t.missCost())
	if len(ordinals) >= jumpBatch {
		copied.chargeJumps(first, blocks, uint64(len(ordinals)))
	}
	return nil
}

// visitOrdinals visits the entries at the given sorted ordinals.
func (t *Table) visitOrdinals(ordinals []uint64, visit func(*Entry) error) error {
	var e Entry
	visits := t.newTally()
	keys := keyArena{reuse: true}
	for len(ordinals) > 0 {
		at, err := t.blockOfOrdinal(ordinals[0], true)
		if err != nil {
			return err
		}
		b, err := t.getBlock(at, true)
		if err != nil {
			return err
		}
		for first, end := at.p.ordinalRange(at.i); len(ordinals) > 0 && ordinals[0] < end; ordinals = ordinals[1:] {
			i := int(ordinals[0] - first)
			if err := t.fillEntry(&e, b, i, true, &keys, visits); err != nil {
				return err
			}
			e.ValueHash = b.valueHash(i)
			if err := visit(&e); err != nil {
				return err
			}
		}
	}
	return nil
}

// prefetchOrdinals prefetches the blocks that contain the given sorted ordinals, if the source
// supports it, and returns the numbers of those blocks, and of those that are not cached.
func (t *Table) prefetchOrdinals(ordinals []uint64) (blocks, misses uint64, _ error) {
	var run segfile.Handle
	for end := uint64(0); len(ordinals) > 0; ordinals = ordinals[1:] {
		if ordinals[0] < end {
			continue // in the previous block
		}
		at, err := t.blockOfOrdinal(ordinals[0], true)
		if err != nil {
			return 0, 0, err
		}
		_, end = at.p.ordinalRange(at.i)
		blocks++
		if t.cache.contains(t.cacheKey(at)) {
			continue
		}
		misses++
		if h := at.handle(); run.Length > 0 && h.Offset <= run.Offset+run.Length+gatherGap {
			run.Length = h.Offset + h.Length - run.Offset
		} else {
			t.prefetchRange(run)
			run = h
		}
	}
	t.prefetchRange(run)
	return blocks, misses, nil
}

func (t *Table) prefetchRange(h segfile.Handle) {
	if h.Length > 0 && t.prefetcher != nil {
		t.prefetcher.Prefetch(int64(h.Offset), int64(h.Length)) // a rejected range is read on demand
	}
}
