package prove

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/index"
)

// A shownRow is a row in the span of an IndexProof.
type shownRow struct {
	index.Row
	key, position []byte
	isNamed       bool // the row has no key, and Key is that of its version
}

// A rowGap is a run of rows that a link omits between two rows of one group.
type rowGap struct {
	*excerpt
	first, last shownRow
}

// A rowRange is the ordinals [lo, hi) of a link's rows.
type rowRange struct {
	*excerpt
	lo, hi uint64
	head   []byte // while a page is measured: the key of the next row, or nil if there is none
	// position is that of head.
	position []byte
}

// showRows narrows Span to a page, and shows its rows and their neighbors.
func (b *indexProver) showRows(isCold bool) error {
	ranges, err := b.locateSpan(isCold)
	if err != nil {
		return err
	}
	if b.Limit > 0 && b.candidates > b.Limit {
		if err := b.narrowSpan(ranges); err != nil {
			return err
		}
		if ranges, err = b.locateSpan(isCold); err != nil {
			return err
		}
	}
	for _, r := range ranges {
		if _, err := r.showAround(r.lo); err != nil {
			return err
		}
		for r.lo < r.hi {
			if err := b.showGroup(r); err != nil {
				return err
			}
		}
		if _, err := r.showAround(r.hi); err != nil {
			return err
		}
	}
	return nil
}

// locateSpan returns the rows of Span in each link, and counts them as candidates.
func (b *indexProver) locateSpan(isCold bool) ([]*rowRange, error) {
	var spans []index.Span
	if !b.skipsOrdinary {
		spans = append(spans, b.Span)
	}
	if b.supplement.Exists {
		spans = append(spans, b.supplement.Place(b.Definition.ID, b.Span.Intersect(b.Reach.Results)))
	}
	ranges := make([]*rowRange, len(b.excerpts)*len(spans))
	if err := b.prover.ledger.ForEach(len(b.excerpts), isCold, func(i int) error {
		x := b.excerpts[i]
		for j, span := range spans {
			lo, loErr := x.search(span.Start, math.MaxUint64)
			hi, hiErr := x.search(span.End, math.MaxUint64)
			if err := cmp.Or(loErr, hiErr); err != nil {
				return err
			}
			ranges[i*len(spans)+j] = &rowRange{excerpt: x, lo: lo, hi: max(lo, hi)}
		}
		return nil
	}); err != nil {
		return nil, err
	}
	b.candidates = 0
	for _, r := range ranges {
		b.candidates += int(r.hi - r.lo)
	}
	return ranges, nil
}

// showGroup shows the first row of r and moves past it. Unless every row is a result, it also moves
// past the rest of the group, and shows its last row. The markers without a key belong to different
// documents, so each is shown, up to a limit.
func (b *indexProver) showGroup(r *rowRange) error {
	first, err := b.showRow(r.excerpt, r.lo)
	r.lo++
	if err != nil || (first.Seq < b.asOf && ((b.History && len(first.Key) > 0) || first.isNamed)) {
		return err
	}
	next := r.lo
	if err := r.skipGroup(first.key); err != nil || r.lo == next {
		return err
	}
	last, err := b.showRow(r.excerpt, r.lo-1)
	if r.lo > next+1 {
		b.gaps = append(b.gaps, rowGap{r.excerpt, first, last})
	}
	return err
}

// showRow shows the row at an ordinal.
func (b *indexProver) showRow(x *excerpt, ordinal uint64) (row shownRow, err error) {
	e, err := x.show(ordinal)
	if err != nil {
		return row, err
	}
	var ok bool
	if row.Row, ok = b.Definition.ParseRow(e.Key); !ok {
		return row, x.CorruptError(fmt.Sprintf("entry %d is not a row of index %s", e.Seq, b.Definition.Name))
	}
	row.isNamed = len(row.Key) == 0 && row.Seq < b.asOf && b.named < MaxUncovered
	if row.isNamed {
		version, err := b.showEntry(row.Seq)
		if err != nil {
			return row, err
		}
		row.Key, b.named = version.Key, b.named+1
	}
	row.key, row.position = e.Key, index.Position(e.Key)
	if row.Seq < b.asOf && len(row.Key) > 0 {
		b.rows = append(b.rows, row)
	}
	return row, b.step()
}

// skipGroup moves lo past the rows in the group of a row. It performs a search only if r has such
// rows.
func (r *rowRange) skipGroup(row []byte) error {
	if r.lo == r.hi {
		return nil
	}
	next, err := r.read(r.lo)
	if err != nil || !bytes.HasPrefix(next.Key, index.Group(row)) {
		return err
	}
	end, err := r.searchGroup(row, math.MaxUint64)
	r.lo = max(r.lo+1, min(end, r.hi))
	return err
}

// searchGroup searches the group that the given row belongs to. It returns the ordinal of the
// group's first row with a Seq of at least seq, or the ordinal that such a row would have.
func (x *excerpt) searchGroup(row []byte, seq uint64) (uint64, error) {
	return x.search(binary.BigEndian.AppendUint64(slices.Clip(index.Group(row)), seq), math.MaxUint64)
}

// narrowSpan reduces Span to its first Limit candidates, or to its last Limit candidates with
// Reverse. A candidate is a group, or a single row if History is set.
func (b *indexProver) narrowSpan(ranges []*rowRange) error {
	for _, r := range ranges {
		if err := r.readHead(b.Reverse); err != nil {
			return err
		}
	}
	var last []byte
	for taken := 0; ; {
		r := nextRange(ranges, b.Reverse)
		if r == nil {
			return nil
		}
		candidate := r.position
		if !b.History {
			candidate = index.Group(candidate)
		}
		switch {
		case bytes.Equal(candidate, last):
		case taken < b.Limit:
			taken, last = taken+1, candidate
		case b.Reverse:
			b.Span.Start = last
			return nil
		default:
			b.Span.End = candidate
			return nil
		}
		if err := cmp.Or(b.passCandidate(r), r.readHead(b.Reverse), b.step()); err != nil {
			return err
		}
	}
}

// passCandidate removes the head from r, and with it the rows of its group that cannot add a result.
func (b *indexProver) passCandidate(r *rowRange) error {
	_, seq, _ := index.RowHeader(r.head)
	isResult := b.History && seq < b.asOf
	switch {
	case !b.Reverse && isResult:
		r.lo++
	case !b.Reverse:
		r.lo++
		return r.skipGroup(r.head)
	case isResult:
		r.hi--
	default:
		from := uint64(0)
		if b.History {
			from = b.asOf
		}
		start, err := r.searchGroup(r.head, from)
		r.hi = max(r.lo, min(start, r.hi-1))
		return err
	}
	return nil
}

func (r *rowRange) readHead(reverse bool) error {
	ordinal := r.lo
	r.head = nil
	if r.lo == r.hi {
		return nil
	} else if reverse {
		ordinal = r.hi - 1
	}
	e, err := r.read(ordinal)
	if err != nil {
		return err
	}
	r.head, r.position = e.Key, index.Position(e.Key)
	return nil
}

// nextRange returns the range whose head comes first in a direction, or nil if all are empty.
func nextRange(ranges []*rowRange, reverse bool) (next *rowRange) {
	for _, r := range ranges {
		if r.head != nil && (next == nil || bytes.Compare(r.position, next.position) < 0 != reverse) {
			next = r
		}
	}
	return next
}
