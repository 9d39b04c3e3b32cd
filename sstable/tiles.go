package sstable

import (
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
)

// The meta tail starts with two tiled arrays. Tiles are uncompressed blocks of equal length, except
// for the last, so a tile's position can be computed and a lookup reads and verifies only one tile.
//
//	leaf tiles: the leaf hashes in segment order, 256 per tile
//	seq tiles:  the ordinal of each seq, in the fewest bytes that fit them all, 4,096 per tile
const (
	seqTileWidth  = 4096
	leafTileBytes = merkle.TileWidth * merkle.HashSize
)

// ordinalBytes returns the size of an ordinal in a seq tile.
func ordinalBytes(entries uint64) uint64 { return max(1, uint64(bits.Len64(entries-1)+7)/8) }

// A tileArray is the layout of a tiled array of count items.
type tileArray struct {
	base      uint64
	itemBytes uint64
	width     uint64 // items in a full tile
	count     uint64
}

// tileArrays returns the layouts of the leaf and seq tiles, which start at base.
func tileArrays(base, entries uint64) (leaves, seqs tileArray) {
	leaves = tileArray{base, merkle.HashSize, merkle.TileWidth, entries}
	return leaves, tileArray{leaves.endOffset(), ordinalBytes(entries), seqTileWidth, entries}
}

// tileCount returns the number of tiles.
func (a tileArray) tileCount() uint64 { return (a.count + a.width - 1) / a.width }

// endOffset returns the offset after the last tile.
func (a tileArray) endOffset() uint64 {
	return a.base + a.count*a.itemBytes + a.tileCount()*segfile.BlockOverhead
}

// tileHandle returns the location of tile i.
func (a tileArray) tileHandle(i uint64) segfile.Handle {
	items := min(a.width, a.count-i*a.width)
	return segfile.Handle{
		Offset: a.base + i*(a.width*a.itemBytes+segfile.BlockOverhead),
		Length: items*a.itemBytes + segfile.BlockOverhead,
	}
}

// itemAt returns item i of a tile of ordinals.
func (a tileArray) itemAt(tile []byte, i uint64) uint64 {
	var word [8]byte
	copy(word[:], tile[i*a.itemBytes:(i+1)*a.itemBytes])
	return binary.LittleEndian.Uint64(word[:])
}

// leafTile returns the hashes of leaf tile i, as bytes.
func (t *Table) leafTile(i uint64, fill bool) ([]byte, error) { return t.getTile(t.leaves, i, fill) }

// Ordinal returns the position of seq in segment order.
func (t *Table) Ordinal(seq uint64) (uint64, error) { return new(ordinalReader).read(t, seq) }

// ordinalIn looks up a seq in its seq tile.
func (t *Table) ordinalIn(tile []byte, seq uint64) (uint64, error) {
	at := seq - t.props.FirstSeq
	ordinal := t.seqs.itemAt(tile, at%seqTileWidth)
	if ordinal >= t.props.Entries {
		return 0, t.corruptError(t.seqs.tileHandle(at/seqTileWidth).Offset, fmt.Errorf("seq %d has ordinal %d, but the segment has only %d entries",
			seq, ordinal, t.props.Entries))
	}
	return ordinal, nil
}

// An ordinalReader looks up seqs, keeping the last tile to speed up nearby lookups.
type ordinalReader struct {
	tile []byte
	at   uint64
}

func (r *ordinalReader) read(t *Table, seq uint64) (uint64, error) {
	if seq < t.props.FirstSeq || seq > t.props.LastSeq {
		return 0, fmt.Errorf("sstable: seq %d is not in segment %s", seq, t.props.ID)
	}
	if at := (seq - t.props.FirstSeq) / seqTileWidth; r.tile == nil || at != r.at {
		var err error
		if r.tile, err = t.getTile(t.seqs, at, true); err != nil {
			return 0, err
		}
		r.at = at
	}
	return t.ordinalIn(r.tile, seq)
}
