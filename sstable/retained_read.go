package sstable

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/segfile"
)

// retainedKeys is a table's state for its retained idempotency keys.
type retainedKeys struct {
	retainedSummary
	records, fences, filter tileArray
	isFilterResident        bool

	loadMu sync.Mutex                    // held while loading index
	index  atomic.Pointer[retainedIndex] // nil before the first lookup and after the keys have expired
}

// A retainedIndex is the part of the retained keys that lookups keep in memory.
type retainedIndex struct {
	fences []byte
	filter bloomFilter // nil if it is read through the cache
}

func newRetainedIndex(keys uint64) *retainedIndex {
	return &retainedIndex{fences: make([]byte, 0, (keys/retainedTileWidth+1)*fenceBytes),
		filter: make(bloomFilter, bloomBlocks(keys)*bloomBlockBytes)}
}

// add adds the next digest in ascending order.
func (x *retainedIndex) add(d *Digest, beginsTile bool) {
	x.filter.blockOf(d).add(d)
	if beginsTile {
		x.fences = append(x.fences, d[:fenceBytes]...)
	}
}

func (x *retainedIndex) fence(tile int) uint64 {
	return binary.BigEndian.Uint64(x.fences[tile*fenceBytes:])
}

// FindRetainedKey returns the key with this digest if it expires after now, or nil. It reads only
// the meta tail. Corruption yields a *vfs.CorruptError, and is never reported as an absent key.
func (t *Table) FindRetainedKey(d *Digest, now int64) (*RetainedKey, error) {
	if t.retained.expires[d.scope()] <= now {
		return nil, nil
	}
	x := t.retained.index.Load()
	if x == nil {
		var err error
		if x, err = t.loadRetainedIndex(); err != nil {
			return nil, err
		}
	}
	if block, err := t.getBloomBlock(x, d); err != nil || !block.mayContain(d) {
		return nil, err
	}
	// Several tiles are candidates only if a fence equals the digest's prefix.
	tiles := len(x.fences) / fenceBytes
	first := max(0, sort.Search(tiles, func(i int) bool { return x.fence(i) >= d.prefix() })-1)
	for i := first; i < tiles && x.fence(i) <= d.prefix(); i++ {
		for c := (retainedCursor{t: t, at: uint64(i) * retainedTileWidth}); c.at < t.retained.count; {
			if !c.next() {
				return nil, c.err
			}
			if c.key.Key == *d && c.key.Expires > now {
				return new(c.key), nil
			}
			if c.at%retainedTileWidth == 0 {
				break
			}
		}
	}
	return nil, nil
}

// getBloomBlock returns the filter block for d, from memory, the cache or the source.
func (t *Table) getBloomBlock(x *retainedIndex, d *Digest) (_ *bloomBlock, err error) {
	if x.filter != nil {
		return x.filter.blockOf(d), nil
	}
	a := t.retained.filter
	i := bloomBlockOf(d, a.count)
	key := cacheKey{t.number, a.tileHandle(i / a.width).Offset}
	c, ok := t.cache.get(key)
	if !ok {
		if c.tile, err = t.readRetainedTile(a, i/a.width, nil); err != nil {
			return nil, err
		}
		t.cache.put(key, c)
	}
	return bloomFilter(c.tile).block(i % a.width), nil
}

// ReleaseExpiredKeys frees the memory for lookups if all of the segment's keys have expired at now.
func (t *Table) ReleaseExpiredKeys(now int64) {
	if t.retained.latestExpiry() <= now {
		t.retained.index.Store(nil)
	}
}

// RetainedIndexBytes returns the memory that lookups of retained keys currently use.
func (t *Table) RetainedIndexBytes() int {
	if x := t.retained.index.Load(); x != nil {
		return len(x.fences) + len(x.filter)
	}
	return 0
}

func (t *Table) loadRetainedIndex() (*retainedIndex, error) {
	r := &t.retained
	r.loadMu.Lock()
	defer r.loadMu.Unlock()
	if x := r.index.Load(); x != nil {
		return x, nil
	}
	x, err := t.readRetainedIndex(r.isFilterResident)
	if err == nil {
		r.index.Store(x)
	}
	return x, err
}

func (t *Table) readRetainedIndex(withFilter bool) (x *retainedIndex, err error) {
	x = new(retainedIndex)
	if x.fences, err = t.readRetainedArray(t.retained.fences); err == nil && withFilter {
		x.filter, err = t.readRetainedArray(t.retained.filter)
	}
	return x, err
}

// readRetainedArray returns the items of all tiles of a.
func (t *Table) readRetainedArray(a tileArray) (items []byte, err error) {
	items = make([]byte, 0, a.count*a.itemBytes)
	var tile []byte
	for i := range a.tileCount() {
		if tile, err = t.readRetainedTile(a, i, tile); err != nil {
			return nil, err
		}
		items = append(items, tile...)
	}
	return items, nil
}

// readRetainedTile is like readTile, for the section of the retained keys.
func (t *Table) readRetainedTile(a tileArray, i uint64, buf []byte) ([]byte, error) {
	h := a.tileHandle(i)
	b, err := t.file.SectionBlock(sectionRetainedBlocks, h, buf)
	if err == nil && uint64(len(b)) != h.Length-segfile.BlockOverhead {
		return nil, t.corruptError(h.Offset, fmt.Errorf("tile of %d bytes does not match its block of %d bytes", len(b), h.Length))
	}
	return b, err
}

// A retainedCursor iterates over a table's retained keys and validates them. It must start at the
// first record of a tile.
type retainedCursor struct {
	t      *Table
	at     uint64 // number of the next record
	key    RetainedKey
	prefix uint64 // of key.Key
	tile   []byte
	err    error
}

// next moves to the next key. It returns false at the end or after an error.
func (c *retainedCursor) next() bool {
	r, isFirst := &c.t.retained, c.tile == nil
	if c.at == r.count {
		return false
	}
	tile, i := c.at/retainedTileWidth, c.at%retainedTileWidth
	if i == 0 {
		if c.tile, c.err = c.t.readRetainedTile(r.records, tile, c.tile); c.err != nil {
			return false
		}
	}
	previous := c.key.Key
	c.key.decode(c.tile[i*retainedRecordBytes:], c.t.props.FirstSeq)
	c.at, c.prefix = c.at+1, c.key.Key.prefix()
	err := c.key.check(&c.t.props.Info)
	if !isFirst && previous.prefix() >= c.prefix && previous.compare(&c.key.Key) >= 0 {
		err = errors.New("idempotency keys are out of order")
	}
	if err != nil {
		c.err = c.t.corruptError(r.records.tileHandle(tile).Offset, err)
	}
	return err == nil
}

// isBefore reports whether c's key sorts before other's.
func (c *retainedCursor) isBefore(other *retainedCursor) bool {
	return c.prefix < other.prefix || c.prefix == other.prefix && c.key.Key.compare(&other.key.Key) < 0
}

// verifyRetained reads all retained keys, and checks the summary, fences and filter against them.
func (t *Table) verifyRetained(ctx context.Context) error {
	r := &t.retained
	if r.count == 0 {
		return nil
	}
	var summary retainedSummary
	want, c := newRetainedIndex(r.count), retainedCursor{t: t}
	for c.next() {
		beginsTile := summary.count%retainedTileWidth == 0
		if beginsTile && ctx.Err() != nil {
			return ctx.Err()
		}
		want.add(&c.key.Key, beginsTile)
		summary.add(&c.key)
	}
	if c.err != nil {
		return c.err
	}
	got, err := t.readRetainedIndex(true)
	if err == nil && (summary != r.retainedSummary || !bytes.Equal(got.fences, want.fences) || !bytes.Equal(got.filter, want.filter)) {
		return t.corruptError(r.fences.base, errors.New("the summary, fences or filter do not match the idempotency keys"))
	}
	return err
}
