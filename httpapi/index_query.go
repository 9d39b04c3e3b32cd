package httpapi

import (
	"bytes"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// maxQueryWork limits the lookups for one page of an index query. It is lower than maxScanned,
// because each lookup is a random read.
const maxQueryWork = 1 << 14

func (c *call) queryWorkLimit() int {
	return c.thresholds().Value("httpapi.maxQueryWork", maxQueryWork)
}

// queryIndex serves /v1/index/<name>. Its cursor is that of a range over the rows. The cursor need
// not pin the rows, because a ready index only gains rows for newer documents.
func (h listHandler) queryIndex(c *call, q *query, send listSink) error {
	name, err := parseIndexName(c)
	if err != nil {
		return err
	}
	p, err := parsePage(c, q, "keys_only")
	if err != nil {
		return err
	}
	f, err := parseFeedFilter(c, q)
	if err != nil {
		return err
	}
	iq := ledger.IndexQuery{KeysOnly: !p.values && len(f.Fields) == 0, Yield: c.turn.yield}
	if iq.History, err = q.getBool("history"); err != nil {
		return err
	}
	if iq.Reverse, err = q.getBool("reverse"); err != nil {
		return err
	}
	listsUncovered, err := q.getBool("uncovered")
	if err != nil {
		return err
	}
	start, err := q.parseScanStart()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(q); err != nil {
		return err
	}
	x, err := findReadyIndex(c, h.reads.Indexes(), name)
	if err != nil {
		return err
	}
	if iq.Span, err = q.parseSpan(x.Definition); err != nil {
		return err
	}
	values, _ := q.parseIndexValues() // validated by parseSpan
	reach := x.Reach(values)
	iq.Supplement, iq.Reach = x.Supplement, reach.Results
	bounds := queryHash(&iq)
	var only []index.Span
	if listsUncovered {
		if iq.Reverse || !x.Supplement.Exists {
			return badRequest("uncovered cannot be combined with reverse, and requires an index with a supplement; see scribe index status")
		}
		only, bounds = reach.Uncovered, bounds+index.MaxFields+1
	}
	position, isEmpty, err := start.resolve(c, h.reads, cursor{reverse: iq.Reverse, bounds: bounds},
		[]byte(x.Prefix), access.After(x.Prefix))
	if err != nil {
		return err
	}
	p.isSparse = true
	if isEmpty {
		p.coverage = &coverage{isExact: true}
		return h.sendEmptyList(c, p, send)
	}
	iq.Index, iq.AsOf, iq.Size = x.Definition, position.pinned, h.reads.NextSeq()
	iq.Prefixes = c.auth.scope()
	if start.from == nil {
		p.size = position.pinned + 1
	}
	if !x.Supplement.Exists {
		p.coverage = new(coverage)
	} else if start.from == nil {
		if p.coverage, err = countUncovered(c, iq, reach.Uncovered, countOptions{}); err != nil {
			return err
		}
	}
	return h.sendDocuments(c, iq, only, &f, p, position, send)
}

// sendDocuments sends the results of iq that follow position. If only is set, it replaces the
// span and the reach of iq.
func (h listHandler) sendDocuments(c *call, iq ledger.IndexQuery, only []index.Span, f *listFilter, p page, position cursor, send listSink) error {
	if only != nil {
		iq.Span = index.Span{Start: only[0].Start, End: only[len(only)-1].End}
	}
	if position.last != nil && iq.Reverse {
		iq.Rest = &index.Span{Start: iq.Span.Start, End: position.last}
	} else if position.last != nil {
		iq.Rest = &index.Span{Start: position.last, End: iq.Span.End}
	}
	if !p.ndjson {
		iq.MaxWork = c.queryWorkLimit()
	}
	walk, at := feed.Query(h.reads, iq, only...)
	it := &filteredWalk{Walk: walk, c: c, reader: h.reads, filter: f, query: at}
	p.next = func([]byte, uint64) string {
		rest := at.From // the page does not include the current entry
		if it.truncated {
			rest = at.After
		}
		if iq.Reverse {
			return position.continueAt(c, rest.End)
		}
		return position.continueAt(c, rest.Start)
	}
	return send(it, p)
}

// parseSpan returns the rows of d that eq, from and to select.
func (q *query) parseSpan(d *index.Definition) (s index.Span, err error) {
	values, err := q.parseIndexValues()
	if err != nil {
		return s, err
	}
	if s, err = d.Span(values); err != nil {
		return s, badRequest(err.Error())
	}
	return s, checkSpanOrder(s)
}

// checkSpanOrder rejects a query whose to precedes its from. Its empty result, even with a proof, would suggest
// that no document matches. It is no rule of the verifiers, so that saved evidence stays valid.
func checkSpanOrder(s index.Span) error {
	if s.End != nil && bytes.Compare(s.End, s.Start) < 0 {
		return badRequest("the range ends before it starts; swap from and to")
	}
	return nil
}

// parseIndexValues returns the texts of eq, from and to.
func (q *query) parseIndexValues() (values index.Query, err error) {
	for _, p := range q.getAll("eq") {
		values.Eq = append(values.Eq, p.value)
	}
	if values.From, _, err = q.get("from"); err == nil {
		values.To, _, err = q.get("to")
	}
	return values, err
}

// queryHash identifies a query by its range of rows, which implies the index, and by the kind and
// the order of its results. That order depends on the clear fields.
func queryHash(iq *ledger.IndexQuery) uint64 {
	hash := boundsHash(iq.Span.Start, iq.Span.End) + uint64(iq.Supplement.Clear)
	if iq.History {
		return ^hash
	}
	return hash
}
