package ledger

import (
	"bytes"
	"slices"
)

const (
	// The first batch of a lookahead is small, because a query may need only one document.
	minLookahead = 4
	maxLookahead = 64
)

// A lookahead looks up the documents of an index query's next rows concurrently. Each lookup is a
// random read, which may wait for the disk or the object store.
type lookahead struct {
	batch []documentLookup
	size  int // of the last batch, in rows
}

// A documentLookup is the newest version of a key as of a seq.
type documentLookup struct {
	key   []byte
	asOf  uint64
	entry *Entry
	err   error
}

// lookUp returns the newest version of the current row's document as of a seq, or nil.
func (it *indexIterator) lookUp(key []byte, asOf uint64) (*Entry, error) {
	a := &it.ahead
	isWanted := func(d documentLookup) bool { return d.asOf == asOf && bytes.Equal(d.key, key) }
	i := slices.IndexFunc(a.batch, isWanted)
	if i < 0 {
		a.batch, i = append(a.batch[:0], documentLookup{key: key, asOf: asOf}), 0
		if it.candidates > 0 {
			it.addNextRows()
		}
		if err := it.lookUpBatch(); err != nil {
			return nil, err
		}
	}
	d := a.batch[i]
	a.batch = a.batch[i+1:]
	return d.entry, d.err
}

// addNextRows adds the documents of the rows that follow the current candidate to the batch. It
// ignores errors, because the query reads the same rows and reports them.
func (it *indexIterator) addNextRows() {
	a := &it.ahead
	a.size = min(max(4*a.size, minLookahead), maxLookahead)
	var rows rowMerger
	it.openRows(&rows)
	for range a.size {
		rows.next()
		if rows.head() == nil {
			return
		}
		r, ok := it.q.Index.ParseRow(rows.head().Key)
		if !it.q.History {
			r.Seq = it.q.AsOf
		}
		last := a.batch[len(a.batch)-1]
		if ok && len(r.Key) > 0 && r.Seq <= it.q.AsOf && (it.q.Visible == nil || it.q.Visible(r.Key)) && (last.asOf != r.Seq || !bytes.Equal(last.key, r.Key)) {
			a.batch = append(a.batch, documentLookup{key: bytes.Clone(r.Key), asOf: r.Seq})
		}
	}
}

func (it *indexIterator) lookUpBatch() error {
	batch := it.ahead.batch
	isCold := slices.ContainsFunc(it.view.tables, (*table).isCold)
	return it.ledger.segments.forShares(len(batch), isCold, func(from, to int) error {
		for i := from; i < to; i++ {
			d := &batch[i]
			d.entry, d.err = it.view.get(d.key, d.asOf, true)
		}
		return nil
	})
}
