package sstable

import (
	"slices"

	"github.com/scribe-ledger/scribe/segfile"
)

// gatherGap is the largest gap between two blocks that is prefetched along with them, because a
// separate request would cost more.
const gatherGap = 32 << 10

// Gather visits the entries with seqs [first, first+n), which must be in the segment, in segment
// order. It reads each relevant block once, concurrently if the source supports prefetching.
// Entries have ValueHash but no Value, and are valid only until visit returns.
func (t *Table) Gather(first uint64, n int, visit func(*Entry) error) error {
	ordinals := make([]uint64, n)
	var seqs ordinalReader
	for i := range ordinals {
		var err error
		if ordinals[i], err = seqs.read(t, first+uint64(i)); err != nil {
			return err
		}
	}
	slices.Sort(ordinals)
	if err := t.prefetchOrdinals(ordinals); err != nil {
		return err
	}
	var e Entry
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
			if err := t.fillEntry(&e, b, i, true, &keys); err != nil {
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
// supports it.
func (t *Table) prefetchOrdinals(ordinals []uint64) error {
	if t.prefetcher == nil {
		return nil
	}
	var run segfile.Handle
	for end := uint64(0); len(ordinals) > 0; ordinals = ordinals[1:] {
		if ordinals[0] < end {
			continue // in the previous block
		}
		at, err := t.blockOfOrdinal(ordinals[0], true)
		if err != nil {
			return err
		}
		_, end = at.p.ordinalRange(at.i)
		h := at.handle()
		switch {
		case t.cache.contains(t.cacheKey(at)):
		case run.Length > 0 && h.Offset <= run.Offset+run.Length+gatherGap:
			run.Length = h.Offset + h.Length - run.Offset
		default:
			t.prefetchRange(run)
			run = h
		}
	}
	t.prefetchRange(run)
	return nil
}

func (t *Table) prefetchRange(h segfile.Handle) {
	if h.Length > 0 {
		t.prefetcher.Prefetch(int64(h.Offset), int64(h.Length)) // a rejected range is read on demand
	}
}
