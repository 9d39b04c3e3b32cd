package wal

import (
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/raft"
)

// A fileIndex locates the live entries of one log file: the contiguous entries that no later record
// has superseded. It uses 12 bytes per entry, 16 per term change and 8 per membership change.
//
// Readers copy the slice headers under Log.mu and use them after unlocking, so published elements
// must never change. truncate therefore caps the slices' capacity, which makes the next add
// reallocate.
type fileIndex struct {
	first    uint64    // index of the first live entry, if any
	offsets  []uint32  // offset of each entry's record, in units of 8 bytes
	prevSums []uint64  // checksum of each entry's preceding record, needed to verify it
	runs     []termRun // first index of each term, ascending

	members []uint64 // indexes of raft.EntryMembers entries, ascending
}

type termRun struct {
	first uint64
	term  uint64
}

func (s *fileIndex) isEmpty() bool    { return len(s.offsets) == 0 }
func (s *fileIndex) endIndex() uint64 { return s.first + uint64(len(s.offsets)) }

func (s *fileIndex) contains(index uint64) bool {
	return !s.isEmpty() && index >= s.first && index < s.endIndex()
}

// add appends an entry, which must directly follow the last one.
func (s *fileIndex) add(p pendingEntry) {
	if s.isEmpty() {
		s.first = p.index
	}
	s.offsets = append(s.offsets, uint32(p.off/align))
	s.prevSums = append(s.prevSums, p.prev)
	if n := len(s.runs); n == 0 || s.runs[n-1].term != p.term {
		s.runs = append(s.runs, termRun{first: p.index, term: p.term})
	}
	if p.members {
		s.members = append(s.members, p.index)
	}
}

// truncate drops the entries from index onward.
func (s *fileIndex) truncate(index uint64) {
	if s.isEmpty() || index >= s.endIndex() {
		return
	}
	if index <= s.first {
		*s = fileIndex{}
		return
	}
	n := int(index - s.first)
	s.offsets = s.offsets[:n:n]
	s.prevSums = s.prevSums[:n:n]
	r := sort.Search(len(s.runs), func(i int) bool { return s.runs[i].first >= index })
	s.runs = s.runs[:r:r]
	m, _ := slices.BinarySearch(s.members, index)
	s.members = s.members[:m:m]
}

// term returns the term of an entry, which must be in the file.
func (s *fileIndex) term(index uint64) uint64 {
	r := sort.Search(len(s.runs), func(i int) bool { return s.runs[i].first > index })
	return s.runs[r-1].term
}

// A logIndex is the logical log that results from replaying the files in order. Each entry
// supersedes earlier records at its index and above.
type logIndex struct {
	files []*logFile
	hard  raft.HardState
	next  uint64 // index of the next entry
}

// add makes p, the latest record in f, the last entry of the log.
func (t *logIndex) add(f *logFile, p pendingEntry) {
	t.truncate(p.index)
	f.span.add(p)
	t.next = p.index + 1
}

// truncate drops the entries from index onward in all files.
func (t *logIndex) truncate(index uint64) {
	if index >= t.next {
		return
	}
	for i := len(t.files) - 1; i >= 0; i-- {
		s := &t.files[i].span
		if !s.isEmpty() && s.endIndex() <= index {
			break
		}
		s.truncate(index)
	}
	t.next = index
}

// first returns the index of the oldest live entry, or next if there is none.
func (t *logIndex) first() uint64 {
	for _, f := range t.files {
		if !f.span.isEmpty() {
			return f.span.first
		}
	}
	return t.next
}

// findFile returns the position in files of the file that contains index, which must be live.
func (t *logIndex) findFile(index uint64) int {
	i := sort.Search(len(t.files), func(i int) bool { return t.endIndexAt(i) > index })
	return i
}

// endIndexAt returns the index after the last live entry in files[:i+1], or 0 if there is none.
func (t *logIndex) endIndexAt(i int) uint64 {
	for ; i >= 0; i-- {
		if s := &t.files[i].span; !s.isEmpty() {
			return s.endIndex()
		}
	}
	return 0
}

// termBefore returns the term of entry index-1, or 0 if it is unknown.
func (t *logIndex) termBefore(index uint64) uint64 {
	if index-1 >= t.first() && index <= t.next {
		return t.files[t.findFile(index-1)].span.term(index - 1)
	}
	for i := len(t.files) - 1; i >= 0; i-- {
		if t.files[i].hdr.first == index {
			return t.files[i].hdr.prevTerm
		}
	}
	return 0
}
