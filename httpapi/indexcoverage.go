package httpapi

import (
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// coverage counts the documents that may match an index query, but that the index cannot evaluate.
// Unless isExact is set, there may be more.
type coverage struct {
	uncovered int
	isExact   bool
}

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

// countUncovered counts the documents that iq can see and that have a row in one of the spans.
func countUncovered(c *call, r EntryReader, iq ledger.IndexQuery, spans []index.Span) (*coverage, error) {
	if err := c.admitScan(); err != nil {
		return nil, err
	}
	v := &coverage{isExact: true}
	iq.KeysOnly, iq.Reverse, iq.MaxWork = true, false, ledger.MaxUncoveredWork/len(spans)
	for _, span := range spans {
		iq.Span, iq.Reach = span, span
		walk, at := feed.Query(r, iq)
		for v.uncovered < ledger.MaxUncovered && walk.Next() {
			v.uncovered++
		}
		err := walk.Err()
		if walk.Close(); err != nil {
			return nil, err
		}
		v.isExact = v.isExact && v.uncovered < ledger.MaxUncovered && !at.IsTruncated
	}
	return v, nil
}
