package sstable

import (
	"cmp"
	"errors"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// peekGap is the largest distance between two leaves that PeekLeaves reads with one call.
const peekGap = 8

// A wantedLeaf is the ordinal of a leaf, and its position in the result.
type wantedLeaf struct {
	ordinal uint64
	at      int
}

// PeekLeaves is like Leaves, but reads only the leaves themselves instead of their tiles. It
// therefore verifies no checksum, and the caller must check the result against a trusted hash. It
// uses tiles that are cached, and caches none.
func (t *Table) PeekLeaves(first uint64, dst []merkle.Hash) error {
	wanted := make([]wantedLeaf, len(dst))
	var seqs ordinalReader
	for i := range wanted {
		ordinal, err := seqs.read(t, first+uint64(i))
		if err != nil {
			return err
		}
		wanted[i] = wantedLeaf{ordinal, i}
	}
	slices.SortFunc(wanted, func(a, b wantedLeaf) int { return cmp.Compare(a.ordinal, b.ordinal) })
	var buf []byte
	for len(wanted) > 0 {
		from, n := wanted[0].ordinal, 1
		for n < len(wanted) && wanted[n].ordinal-wanted[n-1].ordinal <= peekGap && wanted[n].ordinal/merkle.TileWidth == from/merkle.TileWidth {
			n++
		}
		b, err := t.peekRun(from, wanted[n-1].ordinal-from+1, &buf)
		if err != nil {
			return err
		}
		for _, w := range wanted[:n] {
			dst[w.at] = merkle.Hash(b[(w.ordinal-from)*merkle.HashSize:])
		}
		wanted = wanted[n:]
	}
	return nil
}

// peekRun returns n consecutive leaves of one tile, from the cache or else by reading them into
// buf.
func (t *Table) peekRun(ordinal, n uint64, buf *[]byte) ([]byte, error) {
	tile := t.leaves.tileHandle(ordinal / merkle.TileWidth).Offset
	from, size := ordinal%merkle.TileWidth*merkle.HashSize, int(n*merkle.HashSize)
	if key := (cacheKey{t.number, tile}); t.cache.contains(key) { // a peek does not count as a miss
		if c, ok := t.cache.get(key); ok {
			return c.tile[from:], nil
		}
	}
	*buf = slices.Grow((*buf)[:0], size)[:size]
	_, err := t.src.ReadAt(*buf, int64(tile+segfile.BlockOverhead+from))
	return *buf, err
}

// PeekLedgerNodes fills dst with the LedgerNodes from index first on. It reads them from file, or from the
// table's source if file is nil. The caller must check the result against a trusted hash.
func (t *Table) PeekLedgerNodes(file io.ReaderAt, first uint64, dst []merkle.Hash) error {
	at, _ := t.file.SectionAt(sectionLedgerNodes)
	if first+uint64(len(dst)) > at.Length/merkle.HashSize {
		return t.corruptError(at.Offset, errors.New("the segment has too few ledger nodes"))
	}
	if file == nil {
		file = t.src
	}
	b := make([]byte, len(dst)*merkle.HashSize)
	offset := at.Offset + first*merkle.HashSize
	n, err := file.ReadAt(b, int64(offset))
	if n < len(b) && errors.Is(err, io.EOF) {
		return t.corruptError(offset, errors.New("the file ends early; it was truncated after it was opened"))
	}
	if n < len(b) {
		return vfs.ClassifyReadError(t.file.Name(), int64(offset), err)
	}
	appendSplitHashes(dst[:0], b)
	return nil
}

// IsInLedgerNodes reports whether the segment in src stores its LedgerNodes at offset.
func IsInLedgerNodes(src segfile.Source, offset uint64) bool {
	file, err := segfile.Open(src)
	if err != nil {
		return false
	}
	at, _ := file.SectionAt(sectionLedgerNodes)
	return at.Offset <= offset && offset < at.Offset+at.Length
}

// CanCacheLeaves reports whether all leaf tiles fit in the cache.
func (t *Table) CanCacheLeaves() bool {
	return t.cache != nil && t.leaves.tileCount()*(leafTileBytes+cacheOverhead) <= t.cache.maxBytes
}
