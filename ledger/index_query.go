package ledger

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// ErrIndexNotReady means that an index was incomplete at the size of a query, or has been dropped.
var ErrIndexNotReady = errors.New("ledger: the index is not ready")

// An IndexQuery selects the documents that have a row in a span, in the order of those rows. A
// version with several rows in the span is returned at the first one in the query's direction.
type IndexQuery struct {
	Index *index.Definition
	Span  index.Span
	// Supplement, if it exists, adds those of its rows in Span that are also in Reach. It must be
	// complete at Size. All spans hold positions; see index.Position.
	Supplement index.Supplement
	Reach      index.Span
	// Rest, if set, is the part of Span to read. See IndexIterator.Rest.
	Rest *index.Span
	// Size is the ledger size at which rows are read. The index must be ready at that size.
	Size uint64
	// Since restricts the query to the rows that have at least this seq.
	Since uint64
	// AsOf is the last seq at which documents are read. It may precede the entry that added the
	// index.
	AsOf     uint64
	History  bool // also return the versions that were replaced or deleted
	Reverse  bool
	KeysOnly bool // do not read large values
	// Visible, if set, reports whether the query may see the document with this key. The rows of
	// other documents affect neither Work nor Rest.
	Visible func(key []byte) bool
	// Prefixes, if set, replaces Visible with the keys that have one of them. The cost of the query
	// then follows their documents. They must ascend, and none may start another.
	Prefixes []string
	// MaxWork, unless it is zero, ends the iteration once IndexIterator.Work has reached it.
	MaxWork int
	Yield   func() error // as in ScanOptions
	// OnSiblings, if set, is called for each matching version that has several rows in the index.
	OnSiblings func()
}

// An IndexIterator iterates over the documents of an IndexQuery.
type IndexIterator interface {
	Iterator
	// Row returns the position of the current document's row.
	Row() []byte
	// Rest returns the part of the span after the rows that have been examined. Unless the query is
	// for history, the result never starts or ends inside a group of rows. Its slices are never
	// modified.
	Rest() index.Span
	// Work returns the number of lookups so far. Parsing a large document counts as several.
	Work() int
	// IsTruncated reports whether MaxWork ended the iteration.
	IsTruncated() bool
}

const (
	// maxRowSteps is the number of rows that a query steps over before it seeks.
	maxRowSteps = 16
	// yieldRows is the number of candidates between calls of IndexQuery.Yield.
	yieldRows = 64
	// bytesPerLookup is the number of parsed bytes that count as one lookup.
	bytesPerLookup = 1 << 10
	// tuplesPerLookup is the number of derived tuples of a supplement that count as one lookup.
	tuplesPerLookup = 64
)

// QueryIndex starts a query. It fails with ErrIndexNotReady, or with ErrRebuilding if the ledger
// has fewer than q.Size entries.
func (l *Ledger) QueryIndex(q IndexQuery) (IndexIterator, error) {
	if q.Size > l.published.Load() {
		return nil, ErrRebuilding
	}
	if x := l.Indexes().Find(q.Index.Name); x == nil || x.ID != q.Index.ID || !x.Ready || x.Completed >= q.Size ||
		(q.Supplement.Exists && (q.Supplement != x.Supplement || x.Declared >= q.Size)) {
		return nil, ErrIndexNotReady
	}
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	q.AsOf = min(q.AsOf, q.Size-1)
	if len(q.Prefixes) > 0 {
		q.Visible = stateproof.Scope(q.Prefixes).HasKey
	}
	it := &indexIterator{iterator: iterator{ledger: l, view: v, lazy: q.KeysOnly}, q: q, rest: q.Span}
	if q.Rest != nil {
		it.rest = q.Span.Intersect(*q.Rest)
	}
	it.openRows(&it.rows)
	return it, nil
}

// openRows opens m on the rows that have not been examined.
func (it *indexIterator) openRows(m *rowMerger) { m.open(it.view, &it.q, it.rest) }

type indexIterator struct {
	iterator
	q       IndexQuery
	rows    rowMerger
	ahead   lookahead
	skipper rowSkipper
	rest    index.Span
	row     []byte // the position of the row being examined

	work, candidates int
	isTruncated      bool
}

func (it *indexIterator) Row() []byte       { return it.row }
func (it *indexIterator) Rest() index.Span  { return it.rest }
func (it *indexIterator) Work() int         { return it.work }
func (it *indexIterator) IsTruncated() bool { return it.isTruncated }

// Next moves to the next document.
func (it *indexIterator) Next() bool {
	for it.entry = nil; it.view != nil && it.err == nil && it.moveInto(it.rest); {
		it.isTruncated = it.q.MaxWork > 0 && it.work >= it.q.MaxWork
		if it.isTruncated {
			return false
		}
		e, err := it.examineCandidate()
		it.candidates++
		if err == nil && it.candidates%yieldRows == 0 && it.q.Yield != nil {
			err = it.q.Yield()
		}
		it.err = err
		if err == nil && e != nil {
			return it.setCurrent(WithLeaf(e), documentValue{it.view, e})
		}
	}
	if it.err == nil {
		it.err = it.rows.err()
	}
	it.ledger.corruption.report(it.err)
	return false
}

// moveInto moves to the first visible row that does not precede s, and reports whether there is one.
func (it *indexIterator) moveInto(s index.Span) bool {
	m := &it.rows
	if m.current == nil {
		m.next()
	}
	for steps := 0; it.err == nil && m.head() != nil; steps++ {
		key, bound := m.position, s.Start
		if it.q.Reverse {
			bound = s.End
		}
		switch isBefore := bytes.Compare(key, bound) < 0; {
		case isBefore == it.q.Reverse && it.isVisible(m.head().Key):
			return it.err == nil
		case isBefore == it.q.Reverse && len(it.q.Prefixes) > 0 && steps%maxRowSteps == maxRowSteps-1:
			it.skipHidden()
		case isBefore == it.q.Reverse || steps < maxRowSteps:
			m.next()
		default:
			m.seek(bound)
		}
		if steps%yieldKeys == yieldKeys-1 && it.q.Yield != nil && it.err == nil {
			it.err = it.q.Yield()
		}
	}
	return false
}

func (it *indexIterator) isVisible(rowKey []byte) bool {
	if it.q.Visible == nil {
		return true
	}
	r, ok := it.q.Index.ParseRow(rowKey)
	if !ok {
		return true
	}
	key, err := it.view.documentKey(&r)
	return err != nil || it.q.Visible(key) // examineCandidate reports the error
}

// documentKey returns the key of the version that a row names. A marker lacks a key that is too long.
func (v *view) documentKey(r *index.Row) ([]byte, error) {
	if len(r.Key) > 0 {
		return r.Key, nil
	}
	e, err := v.entryAt(r.Seq, true)
	if err != nil {
		return nil, err
	}
	return e.Key, nil
}

// examineCandidate consumes the current row. Unless the query is for history, it consumes the row's
// whole group, if that has a key. It returns the row's document if that document is a result.
func (it *indexIterator) examineCandidate() (*Entry, error) {
	it.work++
	key, r, ok := it.copyRow()
	if !ok {
		return nil, fmt.Errorf("ledger: entry %d is not a valid row of index %s", it.rows.head().Seq, it.q.Index.Name)
	}

	// A group has the rows of one document for one tuple, one per version. Only the document's
	// version at asOf can be a result, so one lookup decides the whole group. Two kinds of row are
	// examined alone. In a history, each row stands for its own version. A row without a key marks
	// a document whose key is too long for a row, so its group can mix documents.
	consumed, asOf := index.Span{Start: key, End: keyAfter(key)}, r.Seq
	group := slices.Clip(index.Group(key))
	isAlone := it.q.History || len(r.Key) == 0
	if !it.q.History {
		asOf = it.q.AsOf
	}
	if !isAlone {
		consumed = index.Span{Start: group, End: access.After(string(group))}
	}
	if it.q.Reverse {
		it.rest.End = consumed.Start
	} else {
		it.rest.Start = consumed.End
	}

	// The row is newer than the state that the query reads. A group cannot be skipped for that
	// reason, because it may also have a row of an older version.
	if isAlone && r.Seq > it.q.AsOf {
		return nil, nil
	}

	// Rows are never removed, so only a lookup shows whether the document was since changed or
	// deleted.
	documentKey, err := it.view.documentKey(&r)
	if err != nil {
		return nil, err
	}
	e, err := it.lookUp(documentKey, asOf)
	if err != nil || e == nil || e.Op != tlog.OpPut {
		return nil, err
	}

	// The document is at another version, which is a result only if it has a row in this group too.
	// A row that is examined alone stands for no other version: that version's own row returns it.
	if e.Seq != r.Seq {
		version := index.Span{Start: binary.BigEndian.AppendUint64(group, e.Seq), End: binary.BigEndian.AppendUint64(group, e.Seq+1)}
		if isAlone || !it.moveInto(version) || !version.Contains(it.rows.position) {
			return nil, it.err
		}
		key, r, _ = it.copyRow()
	}

	it.row = key
	// A document with several rows in the span is returned once, at the first of them.
	if r.HasSiblings {
		if it.q.OnSiblings != nil {
			it.q.OnSiblings()
		}
		if isFirst, err := it.isFirstRow(r, e); !isFirst {
			return nil, err
		}
	}
	return e, nil
}

// copyRow returns the current row and its position, which stay valid when the iterator moves.
func (it *indexIterator) copyRow() (position []byte, r index.Row, ok bool) {
	key := bytes.Clone(it.rows.head().Key)
	r, ok = it.q.Index.ParseRow(key)
	return index.Position(key), r, ok
}

// isFirstRow reports whether r is the first row of the document e in the query's whole span. It
// derives the document's rows again, so that a query need not remember its earlier results in
// memory or in its cursor.
func (it *indexIterator) isFirstRow(r index.Row, e *Entry) (bool, error) {
	value, err := documentValue{it.view, e}.Value()
	if err != nil {
		return false, err
	}
	it.work += len(value) / bytesPerLookup
	document := index.Value{Bytes: value}
	tuples, outcome := it.q.Index.Tuples(r.Key, &document)
	if r.Supplement.Exists {
		tuples = it.q.Index.SupplementTuples(r.Supplement, r.Key, &document, outcome)
		it.work += len(tuples) / tuplesPerLookup
	}
	i, found := slices.BinarySearchFunc(tuples, r.Tuple, func(a, b index.Tuple) int { return bytes.Compare(a, b) })
	if it.q.Reverse {
		i++
	} else {
		i--
	}
	if !found || i < 0 || i >= len(tuples) {
		return true, nil
	}
	r.Tuple = tuples[i]
	return !it.q.Span.Contains(index.Position(r.AppendKey(nil))), nil
}

// Close releases the segments. It may be called more than once.
func (it *indexIterator) Close() error {
	it.rows, it.ahead = rowMerger{}, lookahead{}
	return it.iterator.Close()
}

// documentValue reads the value that a lookup may have left out.
type documentValue struct {
	view  *view
	entry *Entry
}

func (d documentValue) Value() ([]byte, error) {
	if d.entry.Value != nil || d.entry.ValueSize == 0 {
		return d.entry.Value, nil
	}
	e, err := d.view.entryAt(d.entry.Seq, false)
	if err != nil {
		return nil, err
	}
	return e.Value, nil
}
