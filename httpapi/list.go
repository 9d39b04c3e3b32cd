package httpapi

import (
	"bytes"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
)

// page holds the options for one list response.
type page struct {
	limit  int  // maximum number of entries; 0 means no limit (NDJSON only)
	values bool // include values
	ndjson bool
	binary bool
	asJSON bool // embed JSON values instead of quoting them
	// next returns the cursor for the page that starts after the entry with the given key and seq.
	next func(lastKey []byte, lastSeq uint64) string
	// positions is set if the cursor is a plain seq, which a JSON page supplements with a position.
	positions bool
	// isSparse is set if a page can be empty and have a cursor, even without a filter.
	isSparse bool
	index    string // the index that found the entries for a filter, if any
	// coverage is set on the first page of an index query, and on every page if the index has no supplement.
	coverage *coverage
	size     uint64 // the number of entries in the state of a range or a query; set on its first page

	// addHeaders, if set, is called for a complete page that is still unsent, with the seq after its end.
	addHeaders func(end uint64)
}

// A listSink consumes the walk of a list, and closes it.
type listSink func(*filteredWalk, page) error

// A listRoute opens the list that q selects, and passes it to send.
type listRoute func(h listHandler, c *call, q *query, send listSink) error

// serve answers a request for the list.
func (list listRoute) serve(h listHandler, c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	return list(h, c, &q, func(it *filteredWalk, p page) error {
		return sendList(c, it, p, func() error { return list.checkSpaces(h, c, &q) })
	})
}

// parsePage parses the parameters that all lists share. keysParam names the flag that omits values.
// If keysParam is empty, values are omitted unless the "values" or "json" flag is set.
func parsePage(c *call, q *query, keysParam string) (page, error) {
	p := page{ndjson: c.resp.negotiate(mediaNDJSON)}
	p.binary = !p.ndjson && prefersMediaType(c.req.Header, listwire.MediaType)
	var err error
	if p.limit, err = q.parseLimit(); err != nil {
		return p, err
	}
	if !p.ndjson {
		if p.limit == 0 {
			p.limit = defaultLimit
		}
		p.limit = min(p.limit, maxLimit)
	}
	if p.asJSON, err = q.getBool("json"); err != nil {
		return p, err
	}
	if keysParam == "" {
		p.values, err = q.getBool("values")
		p.values = p.values || p.asJSON
	} else {
		p.values, err = q.getBool(keysParam)
		p.values = !p.values
	}
	p.values = p.values && c.auth.canReadValues()
	return p, err
}

// sendList sends the entries of the walk and closes it. A JSON page is fully encoded before its
// first byte is sent, so that corruption results in a 500. The exception is a single entry that
// fills a page, which is streamed. NDJSON is always sent in chunks, and an error aborts the
// response. If there are no entries, an error from checkEmpty replaces the response.
func sendList(c *call, it *filteredWalk, p page, checkEmpty func() error) error {
	defer it.Close()
	if err := c.admitScan(); err != nil {
		return err
	}
	if p.index != "" {
		c.resp.head.add("X-Scribe-Index", p.index)
	}
	if p.coverage != nil {
		c.resp.head.add("X-Scribe-Uncovered", p.coverage.header())
	}
	if p.size > 0 {
		(&listFacts{size: p.size, coverage: p.coverage}).addTo(c)
	}
	isFiltered := p.isSparse || (it.filter != nil && (!it.filter.MatchesAll() || c.auth.hasPrefixes()))
	if isFiltered {
		c.resp.head.add("X-Scribe-Filtered", "1")
		if !p.ndjson {
			it.scanLimit = c.thresholds().Value("httpapi.maxScanned", maxScanned)
		}
	} else {
		it.filter = nil
	}
	w := listWriter{c: c, walk: it, ndjson: p.ndjson, binary: p.binary, values: p.values, asJSON: p.asJSON,
		sendsAll: !isFiltered, capacity: smallBytes, buf: c.resp.out[:0]}
	var err error
	switch {
	case !p.ndjson:
		err = w.addPage(&p)
	case c.req.Method == http.MethodHead:
		err = w.flushBuffer() // send only the headers
	default:
		err = w.addLines(p.limit)
	}
	if err != nil {
		return err
	}
	it.Close()
	if !w.hasEntries && !w.sent {
		w.buf = bytes.Clone(w.buf) // a scan that waits gives up the response buffer
		if err := checkEmpty(); err != nil {
			return err
		}
	}
	return w.close()
}

// sendEmptyList sends a list with no entries, or returns an error if the ledger is unavailable.
func (h listHandler) sendEmptyList(c *call, p page, send listSink) error {
	if h.reads.NextSeq() == 0 {
		if err := c.read.checkAvailable(); err != nil {
			return err
		}
	}
	return send(&filteredWalk{Walk: feed.Entries(h.reads, 0, 0, true), c: c, reader: h.reads}, p)
}

// addLines adds up to limit entries as NDJSON, or all entries if limit is 0. NDJSON has no cursor,
// so addLines does not look ahead.
func (w *listWriter) addLines(limit int) error {
	for n := 0; (limit == 0 || n < limit) && w.walk.Next(); n++ {
		if err := w.addEntry("", "\n"); err != nil {
			return err
		}
	}
	w.addUnreadableLines()
	return w.walk.Err()
}

// addPage adds a JSON or binary page. The page ends before its limit if it grows too large or memory is
// scarce.
func (w *listWriter) addPage(p *page) error {
	c, it := w.c, w.walk
	if !w.binary {
		w.buf = append(w.buf, `{"entries":[`...)
	}
	w.positions = p.positions
	var comma, next string
	var unreadable unreadableCounts // up to the last entry of the page
	for n := 0; it.Next(); n++ {
		e := it.Entry()
		if n == p.limit || w.sent || (!w.reserveEntry(encodedLen(e, p.values)) && n > 0) {
			next = p.next(c.req.key, w.last.Size-1)
			it.uncountLookahead(unreadable)
			break
		}
		w.last = position.After(e.Seq, e.Leaf)
		if err := w.addEntry(comma, ""); err != nil {
			return err
		}
		// The next step invalidates the entry, so copy what the cursor needs.
		c.req.key, comma = append(c.req.key[:0], e.Key...), ","
		unreadable = it.unreadable
		if w.sent && it.canReportUnreadable() {
			// The headers are gone, so only the next page can report further unreadable values.
			it.scanLimit = it.scanned
		}
	}
	if it.truncated {
		e := it.Entry()
		next, w.last = p.next(e.Key, e.Seq), position.After(e.Seq, e.Leaf)
	}
	if p.addHeaders != nil && !w.sent {
		p.addHeaders(w.last.Size)
	}
	if w.binary {
		w.buf = listwire.AppendTrailer(w.buf, p.binaryTrailer(next))
		return it.Err()
	}
	w.buf = append(w.buf, ']')
	if next != "" {
		w.buf = jsonenc.AppendString(append(w.buf, `,"next":`...), next)
	}
	if p.index != "" {
		w.buf = jsonenc.AppendString(append(w.buf, `,"index":`...), p.index)
	}
	if p.coverage != nil {
		w.buf = p.coverage.appendFields(w.buf)
	}
	w.buf = append(w.buf, "}\n"...)
	return it.Err()
}
