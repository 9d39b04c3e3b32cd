package sstable

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/scribe-ledger/scribe/segfile"
)

// retainedKeys is a table's state for its retained idempotency keys of one kind.
type retainedKeys struct {
	t *Table
	retainedKind
	retainedSummary
	records, fences, filter tileArray
	isFilterResident        bool

	loadMu sync.Mutex // held while loading index
	// index is nil if there are no keys. Its claim lasts from the first lookup until the keys expire.
	index *resident[retainedIndex]
}

// retainedSets returns the table's keys of each kind.
func (t *Table) retainedSets() [2]*retainedKeys { return [...]*retainedKeys{&t.retained, &t.rejected} }

func (t *Table) initRetained() {
	t.retained.t, t.retained.retainedKind = t, ofWrites
	t.rejected.t, t.rejected.retainedKind = t, ofRejections
}

// A retainedIndex is the part of the retained keys that lookups keep in memory.
type retainedIndex struct {
	fences []byte      // nil if they are read through the cache
	filter bloomFilter // nil if it is read through the cache
}

// nonresidentIndex is the index of keys for which the budget has no capacity.
var nonresidentIndex retainedIndex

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

// FindRetainedKey returns the key with this digest if it expires after now, or nil. It reads only
// the meta tail. Corruption yields a *vfs.CorruptError, and is never reported as an absent key.
func (t *Table) FindRetainedKey(d *Digest, now int64) (*RetainedKey, error) {
	t = t.shared() // Only that table has the keys.
	if k, err := t.retained.find(d, now); k != nil || err != nil {
		return k, err
	}
	return t.rejected.find(d, now)
}

// find returns the key with digest d if that key expires after now, and otherwise nil.
func (r *retainedKeys) find(d *Digest, now int64) (*RetainedKey, error) {
	// If all keys of this scope have expired, the lookup needs neither I/O nor the index's memory.
	if r.expires[d.scope()] <= now || r.index == nil {
		return nil, nil
	}

	x := r.index.get(0)
	if x == nil {
		var err error
		if x, err = r.loadIndex(); err != nil {
			return nil, err
		}
	}

	// The filter rules out most absent keys without reading a record. Here and below, a failed read
	// is returned as an error. Reporting the key as absent instead could let a retried write be
	// applied twice.
	if block, err := r.getBloomBlock(x, d); err != nil || !block.mayContain(d) {
		return nil, err
	}

	// The records are sorted by digest and stored in tiles. A tile's fence is the prefix of its
	// first digest.
	first, err := r.searchFences(x, d.prefix())
	if err != nil {
		return nil, err
	}
	// The search starts at the last tile whose fence is below the digest's prefix. A later tile can
	// hold the digest only if its fence equals that prefix.
	for i := first; i < r.fences.count; i++ {
		fence, err := r.getFence(x, i)
		if err != nil || fence > d.prefix() {
			return nil, err
		}
		for c := (retainedCursor{r: r, at: i * retainedTileWidth}); c.at < r.count; {
			if !c.next() {
				return nil, c.err
			}
			if c.key.Key == *d && c.key.Expires > now {
				return new(c.key), nil
			}
			if c.at%retainedTileWidth == 0 {
				// The next tile's fence decides whether that tile is read.
				break
			}
		}
	}
	return nil, nil
}

// searchFences returns the last tile of records whose fence is below prefix, or 0 if there is none.
func (r *retainedKeys) searchFences(x *retainedIndex, prefix uint64) (uint64, error) {
	lo, hi := uint64(1), r.fences.count
	for lo < hi {
		mid := (lo + hi) / 2
		fence, err := r.getFence(x, mid)
		if err != nil {
			return 0, err
		}
		if fence < prefix {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo - 1, nil
}

// getFence returns fence i, from memory, the cache or the source.
func (r *retainedKeys) getFence(x *retainedIndex, i uint64) (uint64, error) {
	if x.fences != nil {
		return binary.BigEndian.Uint64(x.fences[i*fenceBytes:]), nil
	}
	tile, err := r.getTile(r.fences, i/r.fences.width)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(tile[i%r.fences.width*fenceBytes:]), nil
}

// getBloomBlock returns the filter block for d, from memory, the cache or the source.
func (r *retainedKeys) getBloomBlock(x *retainedIndex, d *Digest) (*bloomBlock, error) {
	if x.filter != nil {
		return x.filter.blockOf(d), nil
	}
	i := bloomBlockOf(d, r.filter.count)
	tile, err := r.getTile(r.filter, i/r.filter.width)
	if err != nil {
		return nil, err
	}
	return bloomFilter(tile).block(i % r.filter.width), nil
}

// getTile returns tile i of a, using the cache.
func (r *retainedKeys) getTile(a tileArray, i uint64) ([]byte, error) {
	key := cacheKey{r.t.number, a.tileHandle(i).Offset}
	if c, ok := r.t.cache.get(key); ok {
		return c.tile, nil
	}
	tile, err := r.readTile(a, i, nil)
	if err != nil {
		return nil, err
	}
	r.t.cache.put(key, cacheValue{tile: tile})
	return tile, nil
}

// ReleaseExpiredKeys frees the memory for lookups if all of the segment's keys have expired at now.
func (t *Table) ReleaseExpiredKeys(now int64) {
	for _, r := range t.retainedSets() {
		if r.index != nil && r.latestExpiry() <= now {
			t.budget.withdraw(&r.index.claim)
		}
	}
}

// RetainedIndexBytes returns the memory that lookups of retained keys currently use.
func (t *Table) RetainedIndexBytes() (n int) {
	for _, r := range t.retainedSets() {
		if r.index == nil {
			continue
		}
		if x := r.index.get(0); x != nil {
			n += len(x.fences) + len(x.filter)
		}
	}
	return n
}

// loadIndex claims memory for the index, and loads it if the budget grants the claim.
func (r *retainedKeys) loadIndex() (*retainedIndex, error) {
	r.t.budget.file(&r.index.claim)
	slot := r.index.slot(0)
	if slot == nil {
		return &nonresidentIndex, nil
	}
	r.loadMu.Lock()
	defer r.loadMu.Unlock()
	if x := slot.Load(); x != nil {
		return x, nil
	}
	x, err := r.readIndex(r.isFilterResident)
	if err != nil {
		return nil, err
	}
	slot.Store(x)
	return x, nil
}

func (r *retainedKeys) readIndex(withFilter bool) (x *retainedIndex, err error) {
	x = new(retainedIndex)
	if x.fences, err = r.readArray(r.fences); err == nil && withFilter {
		x.filter, err = r.readArray(r.filter)
	}
	return x, err
}

// readArray returns the items of all tiles of a.
func (r *retainedKeys) readArray(a tileArray) (items []byte, err error) {
	items = make([]byte, 0, a.count*a.itemBytes)
	var tile []byte
	for i := range a.tileCount() {
		if tile, err = r.readTile(a, i, tile); err != nil {
			return nil, err
		}
		items = append(items, tile...)
	}
	return items, nil
}

// readTile is like Table.readTile, for the section of the retained keys.
func (r *retainedKeys) readTile(a tileArray, i uint64, buf []byte) ([]byte, error) {
	t, h := r.t, a.tileHandle(i)
	b, err := t.file.SectionBlock(r.blocksSection, h, buf)
	if err == nil && uint64(len(b)) != h.Length-segfile.BlockOverhead {
		return nil, t.corruptError(h.Offset, fmt.Errorf("tile of %d bytes does not match its block of %d bytes", len(b), h.Length))
	}
	return b, err
}

// A retainedCursor iterates over a table's retained keys and validates them. It must start at the
// first record of a tile.
type retainedCursor struct {
	r      *retainedKeys
	at     uint64 // number of the next record
	key    RetainedKey
	prefix uint64 // of key.Key
	tile   []byte
	err    error
}

// next moves to the next key. It returns false at the end or after an error.
func (c *retainedCursor) next() bool {
	r, isFirst := c.r, c.tile == nil
	if c.at == r.count {
		return false
	}
	tile, i := c.at/retainedTileWidth, c.at%retainedTileWidth
	if i == 0 {
		c.tile, c.err = r.readTile(r.records, tile, c.tile)
		if c.err != nil {
			return false
		}
	}
	previous := c.key.Key
	c.key.decode(c.tile[i*retainedRecordBytes:], r.t.props.FirstSeq)
	c.at, c.prefix = c.at+1, c.key.Key.prefix()
	err := c.key.check(&r.t.props.Info, r.retainedKind)
	if !isFirst && previous.prefix() >= c.prefix && previous.compare(&c.key.Key) >= 0 {
		err = errors.New("idempotency keys are out of order")
	}
	if err != nil {
		c.err = r.t.corruptError(r.records.tileHandle(tile).Offset, err)
	}
	return err == nil
}

// isBefore reports whether c's key sorts before other's. Of two equal keys, the newer comes first.
func (c *retainedCursor) isBefore(other *retainedCursor) bool {
	return c.prefix < other.prefix || (c.prefix == other.prefix && cmp.Or(c.key.Key.compare(&other.key.Key), cmp.Compare(other.key.FirstSeq, c.key.FirstSeq)) < 0)
}

// verify reads all retained keys, and checks the summary, fences and filter against them.
func (r *retainedKeys) verify(ctx context.Context) error {
	if r.count == 0 {
		return nil
	}
	var summary retainedSummary
	want, c := newRetainedIndex(r.count), retainedCursor{r: r}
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
	got, err := r.readIndex(true)
	if err == nil && (summary != r.retainedSummary || !bytes.Equal(got.fences, want.fences) || !bytes.Equal(got.filter, want.filter)) {
		return r.t.corruptError(r.fences.base, errors.New("the summary, fences or filter do not match the idempotency keys"))
	}
	return err
}

func (t *Table) verifyRetained(ctx context.Context) error {
	return cmp.Or(t.retained.verify(ctx), t.rejected.verify(ctx))
}
