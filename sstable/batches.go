package sstable

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"
)

// sectionBatches holds a batchMap. A segment without batches does not have this section.
const sectionBatches = 5

// A Batch is a run of entries that one command appended atomically. The zero value means that an
// entry is not known to be part of a batch. A batch never spans segments, and no hash covers it.
type Batch struct{ FirstSeq, Count uint64 }

// End returns the seq after the batch's last entry, or 0 for the zero value.
func (b Batch) End() uint64 { return b.FirstSeq + b.Count }

// A batchMap records the batches of a segment in two bitmaps, indexed by the offset of a seq from
// the segment's first. Both are nil if there are no batches.
type batchMap struct {
	members   []uint64 // the entry is part of a batch
	continues []uint64 // the entry is in the same batch as the previous one
}

func wordsFor(entries uint64) uint64 { return (entries + 63) / 64 }

// add records the batch of e, if it has one.
func (m *batchMap) add(e *Entry, segment *Info) error {
	b := e.Batch
	if b.Count == 0 {
		return nil
	}
	if b.FirstSeq < segment.FirstSeq || e.Seq < b.FirstSeq || e.Seq >= b.End() || b.End()-1 > segment.LastSeq {
		return fmt.Errorf("sstable: the batch of entry %d does not contain it or is not within segment %s", e.Seq, segment.ID)
	}
	if m.members == nil {
		m.members, m.continues = make([]uint64, wordsFor(segment.Entries)), make([]uint64, wordsFor(segment.Entries))
	}
	i := e.Seq - segment.FirstSeq
	m.members[i/64] |= 1 << (i % 64)
	if e.Seq > b.FirstSeq {
		m.continues[i/64] |= 1 << (i % 64)
	}
	return nil
}

// find returns the batch of entry seq in a segment that starts at first.
func (m *batchMap) find(first, seq uint64) Batch {
	i := seq - first
	if i/64 >= uint64(len(m.members)) || m.members[i/64]&(1<<(i%64)) == 0 {
		return Batch{}
	}
	// The batch starts at the last clear bit of m.continues at or before i, and ends before the
	// first clear bit after i.
	w := i / 64
	starts := ^m.continues[w] << (63 - i%64) >> (63 - i%64)
	for ; starts == 0; starts = ^m.continues[w] {
		w-- // validate and findBatch ensure that the batch starts within m
	}
	start := w*64 + uint64(bits.Len64(starts)) - 1
	w = i / 64
	starts = ^m.continues[w] >> (i % 64) >> 1 << 1 << (i % 64)
	for ; starts == 0 && w+1 < uint64(len(m.continues)); starts = ^m.continues[w] {
		w++
	}
	return Batch{FirstSeq: first + start, Count: w*64 + uint64(bits.TrailingZeros64(starts)) - start}
}

// validate checks that the bitmaps describe batches among the given number of entries.
func (m *batchMap) validate(entries uint64) error {
	var previous uint64 // the last member bit of the previous word
	for w, members := range m.members {
		if m.continues[w]&^(members&(members<<1|previous)) != 0 {
			return errors.New("an entry continues a batch that has not started")
		}
		previous = members >> 63
	}
	if used := entries % 64; used > 0 && m.members[len(m.members)-1]>>used != 0 {
		return errors.New("a batch extends beyond the segment")
	}
	return nil
}

func parseBatches(b []byte, entries uint64) (batchMap, error) {
	n := wordsFor(entries)
	if uint64(len(b)) != 2*8*n {
		return batchMap{}, fmt.Errorf("batch section of %d bytes has the wrong size for %d entries", len(b), entries)
	}
	words := decodeWords(b)
	m := batchMap{members: words[:n], continues: words[n:]}
	return m, m.validate(entries)
}

func decodeWords(b []byte) []uint64 {
	words := make([]uint64, len(b)/8)
	for i := range words {
		words[i] = binary.LittleEndian.Uint64(b[8*i:])
	}
	return words
}

// writeBatches writes the section of the batches, if there are any.
func (w *Writer) writeBatches() error {
	m := &w.batches
	if m.members == nil {
		return nil
	}
	if err := m.validate(w.props.Entries); err != nil {
		return fmt.Errorf("sstable: segment %s: %w", w.props.ID, err)
	}
	b := make([]byte, 0, 2*8*len(m.members))
	for _, word := range slices.Concat(m.members, m.continues) {
		b = binary.LittleEndian.AppendUint64(b, word)
	}
	return w.out.AddSection(sectionBatches, b)
}
