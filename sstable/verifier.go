package sstable

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"hash/maphash"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// verifier walks one piece of a table in segment order. It is for one goroutine, and for one piece after the other.
type verifier struct {
	of     *Verification
	t      *Table
	leaf   func(*Entry) merkle.Hash
	ahead  readAhead
	leaves []byte // as computed, of the tile being gathered, or as much of it as is in the piece
	// offset is behind the last block seen.
	offset, ordinal uint64
	lastKey         []byte // a copy: what follows is used again
	sums            pieceSums
	edge            pieceEdge

	own      dataBlock // the block that is looked at
	e        Entry     // of it
	keyArena keyArena
	tile     []byte // that was read last
	hashes   []merkle.Hash
	hasher   merkle.Hasher
}

func (w *verifier) begin(v *Verification, p *partition, leaf func(*Entry) merkle.Hash) {
	w.of, w.leaf, w.ahead = v, leaf, readAhead{}
	w.offset, w.ordinal = p.ref.dataAt, p.ref.first
	w.leaves, w.lastKey, w.sums, w.edge = w.leaves[:0], w.lastKey[:0], pieceSums{}, pieceEdge{}
}

// block checks a data block, and the values that belong to it, which stand before it.
func (w *verifier) block(at blockAt) error {
	t, h := w.t, at.handle()
	b, err := t.blockInto(at, &w.own) // it has no cache
	if err != nil {
		return err
	}
	w.sums.blocks++
	for i := range b.count {
		if b.isLarge(i) {
			large := b.large(i).at
			if large.Offset != w.offset || large.Length > h.Offset-w.offset {
				return t.corrupt(h.Offset, fmt.Errorf("value of entry %d is at %d, not at %d", b.seq(i), large.Offset, w.offset))
			}
			w.offset += large.Length
		}
		e := &w.e
		if err := t.entry(e, b, i, true, &w.keyArena); err != nil {
			return err
		}
		if !b.isLarge(i) {
			e.Value = b.stored(i)
		}
		if e.ValueHash, err = w.value(b, i); err != nil {
			return err
		}
		if err := w.entry(e, at.p, h.Offset); err != nil {
			return err
		}
	}
	if w.offset != h.Offset {
		return t.corrupt(w.offset, fmt.Errorf("%d bytes that belong to no block", h.Offset-w.offset))
	}
	w.offset += h.Length
	return nil
}

// entry checks one entry of the block at an offset. That entries are in order is known of each block, and of the blocks by
// their separators.
func (w *verifier) entry(e *Entry, p *partition, block uint64) error {
	t := w.t
	leaf := w.leaf(e)
	w.leaves = append(w.leaves, leaf[:]...)
	w.sums.seqs += pairSum(w.of.seed, e.Seq, w.ordinal)
	w.ordinal++
	if w.ordinal%merkle.TileWidth == 0 {
		if err := w.leafTile(); err != nil {
			return err
		}
	}
	if e.Seq == t.props.FirstSeq && e.Time != t.props.FirstTime || e.Seq == t.props.LastSeq && e.Time != t.props.LastTime {
		return t.corrupt(block, fmt.Errorf("time %d of entry %d is not the segment's", e.Time, e.Seq))
	}
	if e.Op != tlog.OpSegment {
		if !p.filter.mayContain(HashKey(e.Key)) {
			return t.corrupt(block, fmt.Errorf("filter denies the key of entry %d", e.Seq))
		}
		if w.sums.keys == 0 {
			w.edge.first = maphash.Bytes(w.of.seed, e.Key)
		}
		if w.sums.keys == 0 || !bytes.Equal(e.Key, w.lastKey) {
			w.sums.keys++
			w.lastKey = append(w.lastKey[:0], e.Key...)
		}
	}
	w.sums.keyBytes += uint64(len(e.Key))
	w.sums.valueBytes += e.ValueSize
	return nil
}

// leafTile compares the leaves gathered with those in the file's tile. A tile that goes over the edge of a piece is compared in two
// parts, and hashed with the last one.
func (w *verifier) leafTile() error {
	if len(w.leaves) == 0 {
		return nil
	}
	t, i := w.t, (w.ordinal-1)/merkle.TileWidth
	b, err := t.readTile(t.leaves, i, w.tile)
	if err != nil {
		return err
	}
	w.tile = b
	end := int(w.ordinal-i*merkle.TileWidth) * merkle.HashSize
	if !bytes.Equal(b[end-len(w.leaves):end], w.leaves) {
		return t.corrupt(t.leaves.handle(i).Offset, fmt.Errorf("leaf tile %d is not that of the entries", i))
	}
	w.leaves = w.leaves[:0]
	if end < leafTileBytes || w.of.OwnTree {
		return nil
	}
	w.hashes = appendCut(w.hashes[:0], b)
	if got, want := w.hasher.Root(w.hashes), t.upper.Level8()[i]; got != want {
		at, _ := t.file.SectionAt(sectionUpper)
		return t.corrupt(at.Offset+i*merkle.HashSize, fmt.Errorf("node %d of level 8 is %s, computed %s", i, want, got))
	}
	return nil
}

// value reads a value, a large one by pieces, and returns its hash.
func (w *verifier) value(b *dataBlock, i int) (sum merkle.Hash, err error) {
	if !b.isLarge(i) {
		return w.hasher.Sum(b.stored(i)), nil
	}
	large := b.large(i)
	run, err := w.t.file.OpenRun(large.at, large.size)
	if err != nil {
		return sum, err
	}
	digest, piece := sha256.New(), []byte(nil)
	for i := range run.Pieces() {
		if piece, err = run.Piece(i, piece[:0]); err != nil {
			return sum, err
		}
		digest.Write(piece)
	}
	if digest.Sum(sum[:0]); sum != large.hash {
		return sum, w.t.corrupt(large.at.Offset, fmt.Errorf("value of entry %d hashes to %s, not to %s", b.seq(i), sum,
			large.hash))
	}
	return sum, nil
}
