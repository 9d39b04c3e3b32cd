package ledger

import (
	"bytes"

	"github.com/scribe-ledger/scribe/internal/storage/index"
)

// A rowMerger iterates over the rows of an index and of its supplement, ordered by index.Position.
type rowMerger struct {
	q                    *IndexQuery
	ordinary, supplement keyMerger
	current              *keyMerger // the part that has the head; nil before the first move
	position             []byte     // of the head
}

// open prepares m for the rows of q whose positions are in rest.
func (m *rowMerger) open(v *view, q *IndexQuery, rest index.Span) {
	open := func(part *keyMerger, s index.Span) {
		part.open(v, &ScanOptions{Start: s.Start, End: s.End, Reverse: q.Reverse, AsOf: q.Size - 1, Since: q.Since, KeysOnly: true})
	}
	m.q = q
	open(&m.ordinary, rest)
	if q.Supplement.Exists {
		open(&m.supplement, q.Supplement.Place(q.Index.ID, rest.Intersect(q.Reach)))
	}
}

// head returns the current row, or nil at the end or after an error.
func (m *rowMerger) head() *Entry {
	if m.current == nil || m.err() != nil {
		return nil
	}
	return m.current.head()
}

func (m *rowMerger) err() error {
	if m.ordinary.err != nil {
		return m.ordinary.err
	}
	return m.supplement.err
}

// next moves to the next row.
func (m *rowMerger) next() {
	if m.current == nil {
		m.ordinary.next()
		m.supplement.next()
	} else {
		m.current.next()
	}
	m.chooseHead()
}

// seek moves to the first row at or after position, or to the last row before it in reverse.
func (m *rowMerger) seek(position []byte) {
	skipTo := func(part *keyMerger, key []byte) {
		if e := part.head(); e != nil && bytes.Compare(e.Key, key) < 0 != m.q.Reverse {
			part.seek(key)
		}
	}
	skipTo(&m.ordinary, position)
	skipTo(&m.supplement, m.q.Supplement.Place(m.q.Index.ID, index.Span{Start: position}).Start)
	m.chooseHead()
}

func (m *rowMerger) chooseHead() {
	m.current, m.position = &m.ordinary, nil
	if e := m.ordinary.head(); e != nil {
		m.position = e.Key
	}
	if e := m.supplement.head(); e != nil {
		if p := index.Position(e.Key); m.position == nil || bytes.Compare(p, m.position) < 0 != m.q.Reverse {
			m.current, m.position = &m.supplement, p
		}
	}
}
