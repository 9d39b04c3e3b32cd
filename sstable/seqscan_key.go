package sstable

import "bytes"

// The versions of a key are adjacent and sorted newest first. A SeqIter over one key therefore steps
// backward through their ordinals, and needs neither a sort nor the seq index.

// singleKey returns the key of a selection that has exactly one. The selection may be nil.
func (s *Selection) singleKey() (key []byte, ok bool) {
	if s == nil || s.Records || len(s.Spans) != 1 {
		return nil, false
	}
	key, ok = bytes.CutSuffix(s.Spans[0].End, []byte{0})
	return key, ok && bytes.Equal(key, s.Spans[0].Start)
}

// findVersions returns the ordinals of the versions of key with seqs in [from, end).
func (t *Table) findVersions(key []byte, from, end uint64) (ordinalRange, error) {
	if from >= end {
		return ordinalRange{}, nil
	}
	_, isPossible, err := t.mayContain(key, HashKey(key), end-1, true)
	if err != nil || !isPossible {
		return ordinalRange{}, err
	}
	_, first, found, err := t.Find(key, end-1)
	if err != nil || !found {
		return ordinalRange{}, err
	}
	oldest, last, found, err := t.Find(key, from)
	if found && oldest.Seq == from {
		return ordinalRange{first, last + 1}, nil
	}
	return ordinalRange{first, last}, err
}

// nextVersion implements nextPlace for the versions of one key.
func (it *SeqIter) nextVersion() (seq, ordinal uint64, ok bool) {
	if it.versions.first >= it.versions.end {
		return 0, 0, false
	}
	it.versions.end--
	ordinal = it.versions.end
	if it.b == nil || ordinal < it.inBlock.first {
		_, it.err = it.seekBlock(ordinal)
		if it.err != nil {
			return 0, 0, false
		}
	}
	return it.b.seq(int(ordinal - it.inBlock.first)), ordinal, true
}
