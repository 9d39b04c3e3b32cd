package httpapi

import "strconv"

// listFacts are the unsigned facts about a page of a range or a query that a client needs for its
// cursors and warnings. See docs/reference/format/cursor.md.
type listFacts struct {
	size       uint64    // the number of entries in the state of an unproven list, or 0
	coverage   *coverage // nil unless the page counts the uncovered documents
	isDistinct bool      // no result of a signed query has a second row
}

// addTo adds the header X-Scribe-List. The page's state must be fixed, so that the ledger's end does
// not precede it.
func (f *listFacts) addTo(c *call) {
	end := c.read.pointAt(c.backend.Reads.NextSeq())
	if !end.tagged {
		return
	}
	b := end.AppendTo(append(make([]byte, 0, 128), "end="...))
	if f.size > 0 {
		b = strconv.AppendUint(append(b, "&size="...), f.size, 10)
	}
	if v := f.coverage; v != nil && v.erased > 0 {
		b = strconv.AppendInt(append(b, "&erased="...), int64(v.erased), 10)
		if v.isOnlyErased() {
			b = append(b, "&only_erased=1"...)
		}
	}
	if f.isDistinct {
		b = append(b, "&distinct=1"...)
	}
	c.resp.head.addBytes("X-Scribe-List", b)
}
