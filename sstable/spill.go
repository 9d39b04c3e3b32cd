package sstable

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
)

// The contents of the meta tail grow with the number of entries, so a Writer keeps them in its
// Scratch:
//
//	leaf hashes by ordinal, 32 bytes each
//	per bucket of 65,536 seqs, 6 bytes per entry in arrival order: seq in bucket u16 · ordinal u32
//	parts, each encoded as its future block after: kind u8 · length u32 · xxhash64
//
// Entries arrive in key order, but the seq index is in seq order. A bucket has one slot per seq, so
// the bucket's position in the file is known in advance and the bucket is written sequentially.
// Finish sorts one bucket at a time in memory.
const (
	bucketSeqs   = 1 << 16
	bucketRecord = 6
	bucketBuffer = 4096 / bucketRecord * bucketRecord
)

// spill manages the Writer state that grows with the number of entries.
type spill struct {
	to      Scratch
	entries uint64
	buckets []bucket
	tile    []byte // leaf hashes after the last complete tile
	leaves  uint64
	upper   merkle.Upper
	written *WrittenTiles // may be nil
	parts   uint64        // bytes of parts written so far
}

type bucket struct {
	buf   []byte
	count uint64 // number of entries, including those in buf
}

func newSpill(to Scratch, entries uint64) *spill {
	if to == nil {
		to = &memoryScratch{}
	}
	return &spill{to: to, entries: entries, buckets: make([]bucket, (entries-1)/bucketSeqs+1),
		tile: make([]byte, 0, min(entries*merkle.HashSize, leafTileBytes))}
}

func (s *spill) bucketsAt() uint64 { return s.entries * merkle.HashSize }

func (s *spill) partsAt() uint64 { return s.bucketsAt() + s.entries*bucketRecord }

// bucketLen returns the number of seqs in bucket i.
func (s *spill) bucketLen(i uint64) uint64 { return min(bucketSeqs, s.entries-i*bucketSeqs) }

// add records the next entry's leaf and seq, which is relative to the segment's first.
func (s *spill) add(leaf merkle.Hash, seq uint64) error {
	n := seq / bucketSeqs
	b := &s.buckets[n]
	if b.count == s.bucketLen(n) {
		// A seq is duplicated. Its record would overwrite the next region of the scratch file.
		return fmt.Errorf("sstable: more entries than seqs around entry %d of the segment", seq)
	}
	if b.buf == nil {
		b.buf = make([]byte, 0, min(s.bucketLen(n)*bucketRecord, bucketBuffer))
	}
	b.buf = binary.LittleEndian.AppendUint16(b.buf, uint16(seq%bucketSeqs))
	b.buf = binary.LittleEndian.AppendUint32(b.buf, uint32(s.leaves))
	b.count++
	if len(b.buf) == bucketBuffer {
		if err := s.flushBucket(n); err != nil {
			return err
		}
	}
	s.tile = append(s.tile, leaf[:]...)
	s.leaves++
	if len(s.tile) < leafTileBytes {
		return nil
	}
	s.upper.Append(s.written.hashTile(s.upper.Tiles(), s.tile))
	err := s.writeScratch(s.tile, s.leaves*merkle.HashSize-leafTileBytes)
	s.tile = s.tile[:0]
	return err
}

func (s *spill) flushBucket(n uint64) error {
	b := &s.buckets[n]
	at := s.bucketsAt() + n*bucketSeqs*bucketRecord + b.count*bucketRecord - uint64(len(b.buf))
	err := s.writeScratch(b.buf, at)
	b.buf = b.buf[:0]
	return err
}

// A partKind is a kind of block of the meta tail. The values are bits, so that they form sets.
type partKind uint8

const (
	partIndex partKind = 1 << iota // a partition's index or filter
	partHeads
	partSummaries
	partEncrypted
	partSubjects

	partHeaderBytes = 1 + 4 + 8
)

// addPart records a block of the meta tail.
func (s *spill) addPart(kind partKind, b []byte) error {
	head := binary.LittleEndian.AppendUint32([]byte{byte(kind)}, uint32(len(b)))
	head = binary.LittleEndian.AppendUint64(head, xxhash.Sum64(b))
	err := s.writeScratch(append(head, b...), s.partsAt()+s.parts)
	s.parts += partHeaderBytes + uint64(len(b))
	return err
}

// readParts visits the parts of the given kinds, in the order in which they were added. visit must
// not retain b.
func (s *spill) readParts(kinds partKind, visit func(kind partKind, b []byte) error) error {
	var head [partHeaderBytes]byte
	var b []byte
	for at := s.partsAt(); at < s.partsAt()+s.parts; {
		if err := s.readScratch(head[:], at); err != nil {
			return err
		}
		kind, n := partKind(head[0]), binary.LittleEndian.Uint32(head[1:])
		if n > segfile.MaxBlockBytes {
			return errScratchModified
		}
		at += partHeaderBytes + uint64(n)
		if kind&kinds == 0 {
			continue
		}
		b = slices.Grow(b[:0], int(n))[:n]
		if err := s.readScratch(b, at-uint64(n)); err != nil {
			return err
		}
		if xxhash.Sum64(b) != binary.LittleEndian.Uint64(head[5:]) {
			return errScratchModified
		}
		if err := visit(kind, b); err != nil {
			return err
		}
	}
	return nil
}

var errScratchModified = errors.New("sstable: the scratch file was modified")

// root returns the Merkle root of all leaves.
func (s *spill) root() (merkle.Hash, error) {
	return merkle.RootAt(s.leaves, s.upper.Nodes(func(tile uint64) ([]merkle.Hash, error) {
		if tile != s.upper.Tiles() {
			// Unreachable: RootAt takes the complete tiles from s.upper, and asks for leaves only
			// of the partial tile after them.
			return nil, fmt.Errorf("sstable: leaf tile %d of %d is not in memory", tile, s.upper.Tiles())
		}
		return splitHashes(s.tile), nil
	}))
}

// writeLeaves appends the leaf tiles.
func (s *spill) writeLeaves(w *segfile.Writer) error {
	buf := make([]byte, leafTileBytes)
	for i := range s.upper.Tiles() {
		if err := s.readScratch(buf, i*leafTileBytes); err != nil {
			return err
		}
		s.written.checkStored(i, buf)
		if _, err := w.AppendRaw(buf); err != nil {
			return err
		}
	}
	if len(s.tile) == 0 {
		return nil
	}
	_, err := w.AppendRaw(s.tile)
	return err
}

// writeSeqs appends the seq tiles. It fails if a seq was added twice, which implies that another is
// missing.
func (s *spill) writeSeqs(w *segfile.Writer, a tileArray) error {
	longest := s.bucketLen(0)
	records := make([]byte, longest*bucketRecord)
	ordinals := make([]uint32, longest)
	var tile []byte
	for n := range uint64(len(s.buckets)) {
		if err := s.flushBucket(n); err != nil {
			return err
		}
		s.buckets[n].buf = nil
		count := s.bucketLen(n)
		records := records[:count*bucketRecord]
		if err := s.readScratch(records, s.bucketsAt()+n*bucketSeqs*bucketRecord); err != nil {
			return err
		}
		ordinals := ordinals[:count]
		for i := range ordinals {
			ordinals[i] = math.MaxUint32
		}
		for ; len(records) > 0; records = records[bucketRecord:] {
			at := binary.LittleEndian.Uint16(records)
			if uint64(at) >= count || ordinals[at] != math.MaxUint32 {
				return fmt.Errorf("sstable: entry %d of the segment was added twice, or the scratch file was modified",
					n*bucketSeqs+uint64(at))
			}
			ordinals[at] = binary.LittleEndian.Uint32(records[2:])
		}
		for len(ordinals) > 0 {
			k := min(len(ordinals), seqTileWidth)
			tile = tile[:0]
			for _, o := range ordinals[:k] {
				var word [4]byte
				binary.LittleEndian.PutUint32(word[:], o)
				tile = append(tile, word[:a.itemBytes]...)
			}
			if _, err := w.AppendRaw(tile); err != nil {
				return err
			}
			ordinals = ordinals[k:]
		}
	}
	return nil
}

// writeParts appends the parts of one kind as blocks.
func (s *spill) writeParts(kind partKind, w *segfile.Writer) error {
	return s.readParts(kind, func(_ partKind, b []byte) error {
		_, err := w.AppendRaw(b)
		return err
	})
}

func (s *spill) writeScratch(b []byte, at uint64) error {
	if len(b) == 0 {
		return nil
	}
	if _, err := s.to.WriteAt(b, int64(at)); err != nil {
		return fmt.Errorf("sstable: scratch: %w", err)
	}
	return nil
}

func (s *spill) readScratch(b []byte, at uint64) error {
	if n, err := s.to.ReadAt(b, int64(at)); n < len(b) {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return fmt.Errorf("sstable: scratch: %w", err)
	}
	return nil
}

// memoryScratch is an in-memory Scratch that allocates chunks as they are written.
type memoryScratch struct{ chunks map[int64][]byte }

const scratchChunkBytes = 16 << 10

// WriteAt implements io.WriterAt.
func (m *memoryScratch) WriteAt(p []byte, off int64) (int, error) {
	if m.chunks == nil {
		m.chunks = make(map[int64][]byte)
	}
	done := 0
	for done < len(p) {
		n, at := off/scratchChunkBytes, off%scratchChunkBytes
		if m.chunks[n] == nil {
			m.chunks[n] = make([]byte, scratchChunkBytes)
		}
		k := copy(m.chunks[n][at:], p[done:])
		done, off = done+k, off+int64(k)
	}
	return done, nil
}

// ReadAt implements io.ReaderAt.
func (m *memoryScratch) ReadAt(p []byte, off int64) (int, error) {
	done := 0
	for done < len(p) {
		piece := m.chunks[off/scratchChunkBytes]
		if piece == nil {
			return done, io.EOF
		}
		k := copy(p[done:], piece[off%scratchChunkBytes:])
		done, off = done+k, off+int64(k)
	}
	return done, nil
}
