package sstable

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"hash/maphash"

	"github.com/scribe-ledger/scribe/internal/base/tally"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A verifier checks one piece of a table in segment order. It can be reused for further pieces, but
// is not safe for concurrent use.
type verifier struct {
	verification *Verification
	t            *Table
	leaf         func(*Entry) merkle.Hash
	ahead        readAhead
	leaves       []byte // computed leaves of the current tile that belong to this piece
	// offset is the end of the last block checked.
	offset, ordinal uint64
	lastKey         []byte // a copy, because the buffers below are reused
	sums            pieceSums
	edge            pieceEdge
	summaries       summaryVerifier
	encrypted       encryptedKeys
	blockLeaves     []merkle.Hash // of the current block

	own      dataBlock // current block
	e        Entry     // current entry
	keyArena keyArena
	tile     []byte // last tile read
	hashes   []merkle.Hash
	hasher   merkle.Hasher
}

func (w *verifier) startPiece(v *Verification, p *partition, leaf func(*Entry) merkle.Hash) {
	w.verification, w.leaf, w.ahead = v, leaf, readAhead{}
	w.offset, w.ordinal = p.ref.dataAt, p.ref.first
	w.leaves, w.lastKey, w.sums, w.edge = w.leaves[:0], w.lastKey[:0], pieceSums{}, pieceEdge{}
}

// verifyBlock checks a data block and its large values, which are stored before it.
func (w *verifier) verifyBlock(at blockRef) error {
	t, h := w.t, at.handle()
	b, err := t.readBlockInto(at, &w.own) // the table has no cache
	if err != nil {
		return err
	}
	w.sums.blocks++
	w.blockLeaves = w.blockLeaves[:0]
	for i := range b.count {
		if b.isLarge(i) {
			// The values must exactly fill the gap before the block, so that no byte is unverified.
			large := b.largeRef(i).at
			if large.Offset != w.offset || large.Length > h.Offset-w.offset {
				return t.corruptError(h.Offset, fmt.Errorf("value of entry %d is at %d, not at %d", b.seq(i), large.Offset, w.offset))
			}
			w.offset += large.Length
		}
		e := &w.e
		if err := t.fillEntry(e, b, i, true, &w.keyArena, &tally.Tally{}); err != nil {
			return err
		}
		if !b.isLarge(i) {
			e.Value = b.storedValue(i)
		}
		if e.ValueHash, err = w.hashValue(b, i); err != nil {
			return err
		}
		if err := w.verifyEntry(e, at.p, h.Offset); err != nil {
			return err
		}
	}
	if w.offset != h.Offset {
		return t.corruptError(w.offset, fmt.Errorf("found %d bytes that belong to no block", h.Offset-w.offset))
	}
	w.offset += h.Length
	return w.summaries.verifyBlock(at, b, w.blockLeaves)
}

// verifyEntry checks one entry of the block at the given offset. Order has already been checked,
// within blocks by decode and between blocks by their separators.
func (w *verifier) verifyEntry(e *Entry, p *partition, block uint64) error {
	t := w.t
	leaf := w.leaf(e)
	w.leaves, w.blockLeaves = append(w.leaves, leaf[:]...), append(w.blockLeaves, leaf)
	w.sums.seqs += pairSum(w.verification.seed, e.Seq, w.ordinal)
	w.ordinal++
	if w.ordinal%merkle.TileWidth == 0 {
		if err := w.verifyLeafTile(); err != nil {
			return err
		}
	}
	if (e.Seq == t.props.FirstSeq && e.Time != t.props.FirstTime) || (e.Seq == t.props.LastSeq && e.Time != t.props.LastTime) {
		return t.corruptError(block, fmt.Errorf("time %d of entry %d does not match the segment's properties", e.Time, e.Seq))
	}
	if e.Op != tlog.OpSegment {
		if !p.filter.mayContain(HashKey(e.Key)) {
			return t.corruptError(block, fmt.Errorf("the key of entry %d is missing from the filter", e.Seq))
		}
		if isEncrypted(e) && !w.encrypted.mayContain(HashKey(e.Key)) {
			at, _ := t.file.SectionAt(sectionEncryptedIndex)
			return t.corruptError(at.Offset, fmt.Errorf("the key of entry %d is missing from the encrypted keys", e.Seq))
		}
		if id, ok := SubjectOf(e.ContentType); ok {
			w.sums.subjects += w.verification.hashSubject(newSubjectRecord(id, e.Seq-t.props.FirstSeq))
		}
		if w.sums.keys == 0 {
			w.edge.first = maphash.Bytes(w.verification.seed, e.Key)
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

// verifyLeafTile compares the computed leaves with the stored tile. A tile that spans two pieces is
// compared in two parts, and is hashed when the second piece is verified.
func (w *verifier) verifyLeafTile() error {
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
		return t.corruptError(t.leaves.tileHandle(i).Offset, fmt.Errorf("leaf tile %d does not match the entries", i))
	}
	w.leaves = w.leaves[:0]
	if end < leafTileBytes || w.verification.OwnTree {
		return nil
	}
	w.hashes = appendSplitHashes(w.hashes[:0], b)
	want, err := t.tileNode(i)
	if err != nil {
		return err
	}
	if got := w.hasher.Root(w.hashes); got != want {
		at, _ := t.file.SectionAt(sectionUpper)
		return t.corruptError(at.Offset+i*merkle.HashSize, fmt.Errorf("node %d of level 8 is %s, computed %s", i, want, got))
	}
	return nil
}

// hashValue returns the hash of a value, reading a large one piece by piece.
func (w *verifier) hashValue(b *dataBlock, i int) (sum merkle.Hash, err error) {
	if !b.isLarge(i) {
		return w.hasher.Sum(b.storedValue(i)), nil
	}
	large := b.largeRef(i)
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
	digest.Sum(sum[:0])
	if sum != large.hash {
		return sum, w.t.corruptError(large.at.Offset, fmt.Errorf("value of entry %d hashes to %s, not to %s", b.seq(i), sum,
			large.hash))
	}
	return sum, nil
}
