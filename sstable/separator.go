package sstable

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
)

// A separator is a position in the order of ascending key and descending seq.
type separator struct {
	key []byte
	seq uint64 // math.MaxUint64 sorts before all versions of key
}

// separatorBetween returns the separator between a block's last entry and the next block's first.
func separatorBetween(lastKey []byte, lastSeq uint64, firstKey []byte) separator {
	n := commonPrefix(lastKey, firstKey)
	if n == len(firstKey) { // lastKey <= firstKey, so the keys are equal and lastSeq is not 0
		return separator{firstKey, lastSeq - 1}
	}
	return separator{firstKey[:n+1], math.MaxUint64}
}

// isAfter reports whether s sorts after (key, seq).
func (s separator) isAfter(key []byte, seq uint64) bool {
	return compareKeySeq(s.key, s.seq, key, seq) > 0
}

// splitsKey reports whether s lies between two versions of its key.
func (s separator) splitsKey() bool { return len(s.key) > 0 && s.seq != math.MaxUint64 }

// append appends the encoded separator to dst and reports whether it includes a seq.
func (s separator) append(dst []byte) (_ []byte, hasSeq bool) {
	dst = append(dst, s.key...)
	if s.splitsKey() {
		return binary.LittleEndian.AppendUint64(dst, s.seq), true
	}
	return dst, false
}

// clone returns a deep copy.
func (s separator) clone() separator { return separator{bytes.Clone(s.key), s.seq} }

// compareKeySeq compares two positions by ascending key and descending seq.
func compareKeySeq(aKey []byte, aSeq uint64, bKey []byte, bSeq uint64) int {
	if c := bytes.Compare(aKey, bKey); c != 0 {
		return c
	}
	return cmp.Compare(bSeq, aSeq)
}
