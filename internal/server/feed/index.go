package feed

import (
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// Query walks the documents of an index query. The position is updated as the walk advances. If
// there are parts, each in turn is the span and the reach of q, which must not be reversed. They must
// ascend within q.Span.
func Query(l Source, q ledger.IndexQuery, parts ...index.Span) (*Walk, *QueryPosition) {
	o := &byRow{query: q, parts: parts, at: QueryPosition{After: q.Span}}
	if q.Rest != nil {
		o.at.After = *q.Rest
	}
	return &Walk{ledger: l, order: o}, &o.at
}

// A QueryPosition is the position of a walk among the rows of an index.
type QueryPosition struct {
	// From holds the rows from the current entry on, and After those that have not been examined.
	From, After index.Span
	IsTruncated bool // the query's MaxWork ended the walk
	work        int
}

type byRow struct {
	query   ledger.IndexQuery
	parts   []index.Span // the current one and those after it
	at      QueryPosition
	isEnded bool
}

func (o *byRow) open(l Source, _ *ledger.Entry) (ledger.Iterator, error) {
	q := o.query
	if len(o.parts) > 0 {
		q.Span, q.Reach = o.parts[0], o.parts[0]
	}
	q.Rest = &o.at.After
	if q.MaxWork > 0 {
		q.MaxWork = max(1, q.MaxWork-o.at.work)
	}
	it, err := l.QueryIndex(q)
	return trackedQuery{it, &o.at}, err
}

func (o *byRow) isDone(*ledger.Entry) bool { return o.isEnded }

func (o *byRow) endPart() {
	o.isEnded = len(o.parts) <= 1 || o.at.IsTruncated
	if !o.isEnded {
		o.parts, o.at.After.End = o.parts[1:], o.query.Span.End
	}
}

func (o *byRow) clone() order { return new(*o) }

// trackedQuery copies the position out of an iterator, which a paused walk may close.
type trackedQuery struct {
	ledger.IndexIterator
	at *QueryPosition
}

func (it trackedQuery) Next() bool {
	before := it.Work()
	ok := it.IndexIterator.Next()
	*it.at = QueryPosition{From: it.at.After, After: it.Rest(), IsTruncated: it.IsTruncated(), work: it.at.work + it.Work() - before}
	return ok
}
