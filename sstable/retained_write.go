package sstable

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/segfile"
)

// A RetainedSource visits the keys that expire after the given time, and stops at the first error. The
// keys of writes ascend by digest, and so do those of rejections. visit must not retain its argument.
type RetainedSource func(after int64, visit func(*RetainedKey) error) error

// SetRetainedKeys sets the idempotency keys of the segment's writes. Finish calls source several times.
//
// The segment omits the keys that have expired by the time of its last entry. Any member that has
// the segment applies only commands at or after that time, even if it replays its log or lags, so
// no outcome depends on such a key. The log alone therefore determines the stored keys, regardless
// of when and from which inputs the segment is built.
func (w *Writer) SetRetainedKeys(source RetainedSource) { w.retained = source }

// SortRetainedKeys returns a source for keys, which must have distinct digests. It does not modify
// keys.
func SortRetainedKeys(keys []RetainedKey) RetainedSource {
	// Sorting integers is several times faster than sorting records. Each integer has the start of
	// a digest in its upper half and an index in its lower half.
	order := make([]uint64, len(keys))
	for i := range keys {
		order[i] = keys[i].Key.prefix()>>32<<32 | uint64(i)
	}
	slices.Sort(order)
	for from, to := 0, 1; from < len(order); from, to = to, to+1 {
		for to < len(order) && order[to]>>32 == order[from]>>32 {
			to++
		}
		if to-from > 1 {
			slices.SortFunc(order[from:to], func(a, b uint64) int { return keys[uint32(a)].Key.compare(&keys[uint32(b)].Key) })
		}
	}
	return func(after int64, visit func(*RetainedKey) error) error {
		for _, i := range order {
			if k := &keys[uint32(i)]; k.Expires > after {
				if err := visit(k); err != nil {
					return err
				}
			}
		}
		return nil
	}
}

// MergeRetainedKeys returns a source for the keys of adjacent segments. The source holds one tile
// per segment in memory. The key of a write is reused only after it has expired. Of the records of a
// key's rejections, the source has only the newest.
func MergeRetainedKeys(inputs []*Table) RetainedSource {
	return func(after int64, visit func(*RetainedKey) error) error {
		var heads []*retainedCursor // descending by digest, so that the next key is last
		advance := func(c *retainedCursor) error {
			for c.next() {
				if c.key.Expires > after {
					i := len(heads)
					for heads = append(heads, c); i > 0 && heads[i-1].isBefore(c); i-- {
						heads[i] = heads[i-1]
					}
					heads[i] = c
					break
				}
			}
			return c.err
		}
		for _, t := range inputs {
			for _, r := range t.retainedSets() {
				if r.latestExpiry() <= after {
					continue
				}
				if err := advance(&retainedCursor{r: r}); err != nil {
					return err
				}
			}
		}
		for last := (Digest{}); len(heads) > 0; {
			c := heads[len(heads)-1]
			heads = heads[:len(heads)-1]
			if !c.r.isRejected || c.key.Key != last {
				if err := visit(&c.key); err != nil {
					return err
				}
			}
			last = c.key.Key
			if err := advance(c); err != nil {
				return err
			}
		}
		return nil
	}
}

// writeRetained writes the sections of the retained keys of one kind, if there are any.
func (w *Writer) writeRetained(kind retainedKind) error {
	if w.retained == nil {
		return nil
	}
	var summary retainedSummary
	var last Digest
	err := w.retained(w.props.LastTime, func(k *RetainedKey) error {
		if !kind.has(k) {
			return nil
		}
		if summary.count > 0 && last.compare(&k.Key) >= 0 {
			return fmt.Errorf("sstable: idempotency key of entry %d is duplicated or out of order", k.FirstSeq)
		}
		last = k.Key
		summary.add(k)
		return k.check(&w.props.Info, kind)
	})
	if err != nil || summary.count == 0 {
		return err
	}
	if err := w.out.AddSection(kind.summarySection, summary.encode()); err != nil {
		return err
	}
	return w.out.AddBlockSection(kind.blocksSection, func() error { return w.writeRetainedBlocks(kind, &summary) })
}

func (w *Writer) writeRetainedBlocks(kind retainedKind, summary *retainedSummary) error {
	records, fences, filter := summary.layout(w.out.Offset())
	index := newRetainedIndex(summary.count)
	var tile []byte
	err := w.retained(w.props.LastTime, func(k *RetainedKey) (err error) {
		if !kind.has(k) {
			return nil
		}
		index.add(&k.Key, len(tile) == 0)
		if tile = k.append(tile, w.props.FirstSeq); len(tile) == retainedTileWidth*retainedRecordBytes {
			tile, err = tile[:0], writeTiles(w.out, records, tile)
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := writeTiles(w.out, records, tile); err != nil {
		return err
	}
	if err := writeTiles(w.out, fences, index.fences); err != nil {
		return err
	}
	return writeTiles(w.out, filter, index.filter)
}

// writeTiles appends items as tiles of the array a.
func writeTiles(out *segfile.Writer, a tileArray, items []byte) error {
	for tile := range slices.Chunk(items, int(a.width*a.itemBytes)) {
		if _, err := out.AppendRaw(tile); err != nil {
			return err
		}
	}
	return nil
}
