package sstable

import (
	"fmt"
	"sync"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
)

// splitHashes splits b, a concatenation of hashes.
func splitHashes(b []byte) []merkle.Hash {
	return appendSplitHashes(make([]merkle.Hash, 0, len(b)/merkle.HashSize), b)
}

// appendSplitHashes appends the hashes concatenated in b to dst.
func appendSplitHashes(dst []merkle.Hash, b []byte) []merkle.Hash {
	for ; len(b) >= merkle.HashSize; b = b[merkle.HashSize:] {
		dst = append(dst, merkle.Hash(b))
	}
	return dst
}

func appendHashes(dst []byte, hashes []merkle.Hash) []byte {
	for i := range hashes {
		dst = append(dst, hashes[i][:]...)
	}
	return dst
}

// treeNodes returns a source of segment tree nodes for one proof.
func (t *Table) treeNodes() merkle.NodeFunc {
	return merkle.NodesBy(treeTiles{t}, treeTiles{t}, t.props.Entries)
}

// treeTiles supplies a table's leaf tiles to proofs and caches their inner nodes.
type treeTiles struct{ t *Table }

// innerKey returns the cache key of a leaf tile's inner nodes.
func (t *Table) innerKey(tile uint64) cacheKey {
	return cacheKey{t.number, t.leaves.tileHandle(tile).Offset}
}

// Inner implements merkle.TileReader.
func (r treeTiles) Inner(tile uint64) (*merkle.Inner, []merkle.Hash, error) {
	t, at := r.t, r.t.leaves.tileHandle(tile).Offset
	key := t.innerKey(tile)
	if in, ok := t.cache.getInner(key); ok {
		return in, nil, nil
	}
	first := tile * merkle.TileWidth
	leaves, err := r.Leaves(first, int(min(merkle.TileWidth, t.props.Entries-first)))
	if err != nil {
		return nil, nil, err
	}
	in := merkle.InnerOf(leaves)
	if t.isCompleteTile(tile) {
		want, err := t.tileNode(tile)
		if err != nil {
			return nil, nil, err
		}
		if got := in.Root(); got != want {
			return nil, nil, t.corruptError(at, fmt.Errorf("leaf tile %d hashes to %s, but the upper tree has %s", tile, got, want))
		}
	}
	t.cache.putInner(key, in)
	return in, leaves, nil
}

var tileBuffers = sync.Pool{New: func() any { return new([leafTileBytes + segfile.BlockOverhead]byte) }}

// Leaves implements merkle.TileReader. A proof needs few leaves of a tile, so a local tile is cheaper
// to read again than to cache.
func (r treeTiles) Leaves(first uint64, n int) (_ []merkle.Hash, err error) {
	var b []byte
	if tile := first / merkle.TileWidth; r.t.prefetcher != nil {
		b, err = r.t.leafTile(tile, true)
	} else {
		buf := tileBuffers.Get().(*[leafTileBytes + segfile.BlockOverhead]byte)
		defer tileBuffers.Put(buf)
		b, err = r.t.readTile(r.t.leaves, tile, buf[:])
	}
	if err != nil {
		return nil, err
	}
	from := first % merkle.TileWidth * merkle.HashSize
	return splitHashes(b[from : from+uint64(n)*merkle.HashSize]), nil
}

// Leaf returns the leaf hash at an ordinal.
func (t *Table) Leaf(ordinal uint64) (merkle.Hash, error) {
	if err := t.checkOrdinal(ordinal); err != nil {
		return merkle.Hash{}, err
	}
	return new(leafReader).read(t, ordinal, true)
}

// A leafReader reads leaf hashes, keeping the last tile to speed up sequential access.
type leafReader struct {
	tile []byte
	at   uint64
}

func (r *leafReader) read(t *Table, ordinal uint64, fill bool) (merkle.Hash, error) {
	if at := ordinal / merkle.TileWidth; r.tile == nil || at != r.at {
		var err error
		if r.tile, err = t.leafTile(at, fill); err != nil {
			return merkle.Hash{}, err
		}
		r.at = at
	}
	return merkle.Hash(r.tile[ordinal%merkle.TileWidth*merkle.HashSize:][:merkle.HashSize]), nil
}

// Leaves fills dst with the leaf hashes of consecutive seqs starting at first, all of which must be
// in the segment.
func (t *Table) Leaves(first uint64, dst []merkle.Hash) error {
	var leaves leafReader
	var ordinals ordinalReader
	for i := range dst {
		ordinal, err := ordinals.read(t, first+uint64(i))
		if err != nil {
			return err
		}
		if dst[i], err = leaves.read(t, ordinal, true); err != nil {
			return err
		}
	}
	return nil
}

// Inclusion returns the inclusion proof for the entry at ordinal under Info.Root, ordered from leaf
// to root (RFC 6962 §2.1.1).
func (t *Table) Inclusion(ordinal uint64) ([]merkle.Hash, error) {
	if err := t.checkOrdinal(ordinal); err != nil {
		return nil, err
	}
	return t.edge.InclusionProof(ordinal, t.treeNodes())
}

// MultiProof returns the merkle.MultiProof for the entries at ordinals under Info.Root.
func (t *Table) MultiProof(ordinals []uint64) ([]merkle.Hash, error) {
	return t.edge.MultiProof(ordinals, t.treeNodes())
}

// LedgerNodes returns the nodes that were passed to Writer.SetLedgerNodes. It reads them from the
// source on each call.
func (t *Table) LedgerNodes() ([]merkle.Hash, error) {
	b, err := t.file.Section(sectionLedgerNodes)
	if err != nil {
		return nil, err
	}
	if len(b)%merkle.HashSize != 0 {
		at, _ := t.file.SectionAt(sectionLedgerNodes)
		return nil, t.corruptError(at.Offset, fmt.Errorf("ledger nodes section has an invalid length of %d bytes", len(b)))
	}
	return splitHashes(b), nil
}

func (t *Table) checkOrdinal(ordinal uint64) error {
	if ordinal >= t.props.Entries {
		return fmt.Errorf("sstable: ordinal %d is out of range for segment %s, which has %d entries", ordinal, t.props.ID, t.props.Entries)
	}
	return nil
}
