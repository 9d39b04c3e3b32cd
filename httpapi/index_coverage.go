package httpapi

import (
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
)

// coverage counts the documents that may match an index query, but that the index cannot evaluate.
// Unless isExact is set, there may be more.
type coverage struct {
	uncovered int
	isExact   bool
	erased    int  // the uncovered documents that are erased; it can exceed uncovered
	hasOthers bool // an uncovered document is not erased, or was not examined
	// statusesEnd is a ledger size that has the statuses of the erased documents.
	statusesEnd uint64
}

// isOnlyErased reports whether there are uncovered documents, and all are erased. v may be nil.
func (v *coverage) isOnlyErased() bool { return v != nil && v.erased > 0 && !v.hasOthers }

// header returns the value of X-Scribe-Uncovered.
func (v *coverage) header() string {
	if v.isExact {
		return strconv.Itoa(v.uncovered)
	}
	return strconv.Itoa(v.uncovered) + "+"
}

// appendFields appends a comma and the members of a JSON page.
func (v *coverage) appendFields(dst []byte) []byte {
	dst = strconv.AppendBool(append(dst, `,"complete":`...), v.isExact && v.uncovered == 0)
	dst = strconv.AppendInt(append(dst, `,"uncovered":`...), int64(v.uncovered), 10)
	return strconv.AppendBool(append(dst, `,"uncovered_exact":`...), v.isExact)
}

type countOptions struct {
	isAtCheckpoint bool // a checkpoint ends with the query's state
	isForFile      bool // the result is kept as evidence, so it must not depend on a time limit
}

// countUncovered counts the documents that iq can see and that have a row in one of the spans. If all
// are erased up to the limit of the count, it also finds out whether the others are.
func countUncovered(c *call, iq ledger.IndexQuery, spans []index.Span, o countOptions) (*coverage, error) {
	if err := c.admitScan(); err != nil {
		return nil, err
	}
	v := &coverage{isExact: true}
	finder := &erasedFinder{c: c, isBetweenWrites: o.isAtCheckpoint || iq.AsOf+1 == iq.Size, isOverdue: c.startPageTimer()}
	if o.isForFile {
		finder.isOverdue = func() bool { return c.req.Context().Err() != nil }
	}
	iq.KeysOnly, iq.Reverse, iq.OnSiblings, iq.MaxWork = true, false, nil, prove.MaxUncoveredWork/len(spans)
	for _, span := range spans {
		iq.Span, iq.Reach = span, span
		walk, at := feed.Query(c.backend.Reads, iq)
		for v.uncovered < prove.MaxUncovered && walk.Next() {
			v.uncovered++
			if finder.isErased(walk.Entry()) {
				v.erased++
			} else {
				v.hasOthers = true
			}
		}
		err := walk.Err()
		walk.Close()
		if err != nil {
			return nil, err
		}
		v.isExact = v.isExact && v.uncovered < prove.MaxUncovered && !at.IsTruncated
	}
	if !v.isExact && v.isOnlyErased() {
		erased, isAll, err := finder.countLeading(iq, spans)
		if err != nil {
			return nil, err
		}
		v.erased = max(v.erased, erased)
		v.hasOthers = !isAll
	}
	v.statusesEnd = finder.statusesEnd
	return v, nil
}
