package sstable

import (
	"bytes"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
)

// A KeySpan is the half-open key range [Start, End). A nil End is unbounded.
type KeySpan struct{ Start, End []byte }

// A Selection is a subset of the entries, defined by their keys.
type Selection struct {
	Spans   []KeySpan // the puts and deletes with a key in these spans, which ascend and are disjoint
	Records bool      // the OpSegment entries
}

// HasKey reports whether key is in one of the spans.
func (s *Selection) HasKey(key []byte) bool {
	for _, span := range s.Spans {
		if bytes.Compare(key, span.Start) < 0 {
			return false
		}
		if span.End == nil || bytes.Compare(key, span.End) < 0 {
			return true
		}
	}
	return false
}

// An ordinalRange is the ordinals [first, end).
type ordinalRange struct{ first, end uint64 }

// A subset is a Selection resolved in one table.
type subset struct {
	t       *Table
	ranges  []ordinalRange // ascending, disjoint and not empty
	entries uint64
	blocks  uint64 // estimated from the table's average
}

func (t *Table) newSubset(ranges []ordinalRange) subset {
	s := subset{t: t, ranges: slices.DeleteFunc(ranges, func(r ordinalRange) bool { return r.first >= r.end })}
	for _, r := range s.ranges {
		s.entries += r.end - r.first
	}
	for i := range t.top.parts {
		s.blocks += t.top.parts[i].blocks
	}
	s.blocks = s.blocks*s.entries/t.props.Entries + uint64(len(s.ranges))
	return s
}

func (t *Table) selectAll() subset { return t.newSubset([]ordinalRange{{0, t.props.Entries}}) }

// resolve returns the entries that sel selects, or all entries if sel is nil. It reads up to two
// blocks for each span that overlaps the table's keys.
func (t *Table) resolve(sel *Selection) (subset, error) {
	if sel == nil {
		return t.selectAll(), nil
	}
	var ranges []ordinalRange
	if sel.Records {
		ranges = append(ranges, ordinalRange{0, t.props.segments})
	}
	for _, span := range sel.Spans {
		first, err := t.countBefore(span.Start)
		end := t.props.Entries
		if err != nil {
			return subset{}, err
		}
		if span.End != nil {
			end, err = t.countBefore(span.End)
			if err != nil {
				return subset{}, err
			}
		}
		ranges = append(ranges, ordinalRange{first, end})
	}
	return t.newSubset(ranges), nil
}

// countBefore returns the number of entries that precede all versions of key in segment order.
func (t *Table) countBefore(key []byte) (uint64, error) {
	switch {
	case bytes.Compare(key, t.props.MinKey) <= 0:
		return t.props.segments, nil
	case bytes.Compare(key, t.props.MaxKey) > 0:
		return t.props.Entries, nil
	}
	_, ordinal, _, err := t.Find(key, math.MaxUint64)
	return ordinal, err
}

func (s *subset) contains(ordinal uint64) bool {
	for _, r := range s.ranges {
		if ordinal-r.first < r.end-r.first { // one comparison, which predicts well for a small range
			return true
		}
	}
	return false
}

// fitsInCache reports whether the subset's blocks and leaves fit comfortably in the block cache.
func (s *subset) fitsInCache() bool {
	// The first estimate is too low for large blocks, and the second for compressed ones.
	info := &s.t.props.Info
	return max(s.blocks*DefaultBlockBytes+s.entries*merkle.HashSize, info.Bytes/info.Entries*s.entries) <= s.t.cache.scanBudget()
}

// isWorthSorting reports whether sorting the subset costs less than searching the given number of
// seqs in the seq index. A paginating reader repeats the sort for each page, whereas it searches
// only as far as the page extends. The largest subset that is worth sorting therefore grows with
// the square root of the number of seqs.
func (s *subset) isWorthSorting(seqs uint64) bool {
	const fewBlocks = 64
	return s.entries <= seqs/8 && s.entries*s.entries <= 64*seqs && (s.blocks <= fewBlocks || s.fitsInCache())
}

// A place is an entry's offset from the table's first seq in the high half, and its ordinal in the
// low half. Places sort by seq.
type place uint64

// sortPlaces returns the places of the subset's entries with seqs in [from, end), in seq order.
func (s *subset) sortPlaces(from, end uint64) ([]place, error) {
	var places []place
	var blocks []uint64
	t := s.t
	err := s.forEachBlock(func(at blockRef, _ ordinalRange) error {
		blocks = append(blocks, at.firstOrdinal())
		return nil
	})
	if err != nil {
		return nil, err
	}
	if len(blocks) > 1 && t.prefetcher != nil {
		if _, _, err := t.prefetchOrdinals(blocks); err != nil {
			return nil, err
		}
	}
	err = s.forEachBlock(func(at blockRef, r ordinalRange) error {
		b, err := t.getBlock(at, true)
		if err != nil {
			return err
		}
		for first, ordinal := at.firstOrdinal(), r.first; ordinal < r.end; ordinal++ {
			if seq := b.seq(int(ordinal - first)); seq >= from && seq < end {
				places = append(places, place((seq-t.props.FirstSeq)<<32|ordinal))
			}
		}
		return nil
	})
	slices.Sort(places)
	return places, err
}

// forEachBlock visits the subset's blocks in order, each with its ordinals in the subset.
func (s *subset) forEachBlock(visit func(blockRef, ordinalRange) error) error {
	for _, r := range s.ranges {
		for r.first < r.end {
			at, part, err := s.t.cutBlock(&r)
			if err != nil {
				return err
			}
			if err := visit(at, part); err != nil {
				return err
			}
		}
	}
	return nil
}

// cutBlock removes the ordinals of the first block from r, which must not be empty. It returns that
// block and the removed ordinals.
func (t *Table) cutBlock(r *ordinalRange) (blockRef, ordinalRange, error) {
	at, err := t.blockOfOrdinal(r.first, true)
	if err != nil {
		return at, ordinalRange{}, err
	}
	_, end := at.p.ordinalRange(at.i)
	part := ordinalRange{r.first, min(end, r.end)}
	r.first = part.end
	return at, part, nil
}
