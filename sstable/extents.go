package sstable

import (
	"bytes"
	"math"

	"github.com/scribe-ledger/scribe/segfile"
)

// OrdinalsAround returns a range of ordinals whose blocks are all that Get and Versions read for
// the keys in [start, end), apart from large values. It reads only the index.
func (t *Table) OrdinalsAround(start, end []byte) (from, to uint64, err error) {
	if t.props.keys == 0 || bytes.Compare(start, t.props.MaxKey) > 0 || bytes.Compare(end, t.props.MinKey) <= 0 {
		return 0, 0, nil
	}
	first, err := t.blockOf(start, math.MaxUint64, false)
	if err != nil {
		return 0, 0, err
	}
	last, err := t.blockOf(end, math.MaxUint64, false)
	if err != nil {
		return 0, 0, err
	}
	_, to = last.p.ordinalRange(last.i)
	return first.firstOrdinal(), min(to+1, t.props.Entries), nil // an iterator reads one entry more
}

// Extents returns the file ranges of the data blocks that hold the ordinals [from, to), and their
// total size. Adjacent blocks share a range. It reads only the index.
func (t *Table) Extents(from, to uint64) (extents []segfile.Handle, size uint64, _ error) {
	for from < to {
		at, err := t.blockOfOrdinal(from, true)
		if err != nil {
			return nil, 0, err
		}
		h := at.handle()
		if n := len(extents) - 1; n >= 0 && extents[n].Offset+extents[n].Length == h.Offset {
			extents[n].Length += h.Length
		} else {
			extents = append(extents, h)
		}
		size += h.Length
		_, from = at.p.ordinalRange(at.i)
	}
	return extents, size, nil
}

// Through returns a table that reads t's entries through a wrapper of t's source. It shares t's
// index and cached blocks, does not prefetch, and has no retained idempotency keys.
func (t *Table) Through(wrap func(segfile.Source) segfile.Source) (*Table, error) {
	src := wrap(t.src)
	file, err := segfile.Open(src)
	if err != nil {
		return nil, err
	}
	return t.cloneFor(src, file), nil
}

// cloneFor returns a table that reads file, and shares t's index and cached blocks.
func (t *Table) cloneFor(src segfile.Source, file *segfile.Reader) *Table {
	return &Table{src: src, file: file, props: t.props, top: t.top, parts: t.parts, upper: t.upper, edge: t.edge,
		leaves: t.leaves, seqs: t.seqs, batches: t.batches, cache: t.cache, number: t.number, visits: t.visits,
		budget: t.budget, subjectFences: t.subjectFences}
}
