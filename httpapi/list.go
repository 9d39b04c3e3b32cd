package httpapi

import (
	"net/http"

	"github.com/scribe-ledger/scribe/internal/server/feed"
)

// page is what a list route asks of list.
type page struct {
	limit  int  // most entries; 0 is no limit, for NDJSON only
	values bool // write values
	ndjson bool
	// next makes the cursor of the page that begins behind the entry with this key and seq.
	next func(lastKey []byte, lastSeq uint64) string
}

// pageOf reads what all lists have in common. keysParam is the flag that leaves values out, or "" where the flag
// "values" asks for them instead.
func parsePage(c *call, q *query, keysParam string) (page, error) {
	p := page{ndjson: c.resp.negotiate(mediaNDJSON)}
	var err error
	if p.limit, err = q.limit(); err != nil {
		return p, err
	}
	if !p.ndjson {
		if p.limit == 0 {
			p.limit = defaultLimit
		}
		p.limit = min(p.limit, maxLimit)
	}
	if keysParam == "" {
		p.values, err = q.flag("values")
	} else {
		p.values, err = q.flag(keysParam)
		p.values = !p.values
	}
	p.values = p.values && c.auth.canReadValues()
	return p, err
}

// list answers with the walk's entries and closes it. A JSON page is made whole before its first byte goes out, so
// that damage met on the way is a 500; only an entry that fills a page by itself is streamed. NDJSON goes out in
// pieces, whatever its length, and is cut off by an error.
func (h listHandler) sendList(c *call, it *filtered, p page) error {
	defer it.Close()
	if it.filter != nil && (!it.filter.All() || c.auth.hasPrefixes()) {
		c.resp.head.add("X-Scribe-Filtered", "1")
		if !p.ndjson {
			it.most = maxSeen
		}
	} else {
		it.filter = nil
	}
	w := listWriter{c: c, from: it, ndjson: p.ndjson, values: p.values, room: smallBytes, buf: c.resp.out[:0]}
	var err error
	switch {
	case !p.ndjson:
		err = w.addPage(&p)
	case c.req.Method == http.MethodHead:
		err = w.spill() // the headers; the body would be walked for nothing
	default:
		err = w.addLines(p.limit)
	}
	if err != nil {
		return err
	}
	it.Close()
	return w.close()
}

// emptyList answers that there is nothing to list, unless there is no ledger to ask.
func (h listHandler) sendEmptyList(c *call, p page) error {
	if h.backend.NextSeq() == 0 {
		if err := c.read.checkAvailable(); err != nil {
			return err
		}
	}
	return h.sendList(c, &filtered{Walk: feed.Entries(h.backend, 0, 0, true), c: c, reader: h.backend}, p)
}

// addLines adds up to limit entries, or all for 0. No cursor says whether there are more, so none is looked for.
func (w *listWriter) addLines(limit int) error {
	for n := 0; (limit == 0 || n < limit) && w.from.Next(); n++ {
		if err := w.add("", "\n"); err != nil {
			return err
		}
	}
	return w.from.Err()
}

// addPage adds a JSON page. It ends before its limit when it is long, or when memory is scarce.
func (w *listWriter) addPage(p *page) error {
	c, it := w.c, w.from
	w.buf = append(w.buf, `{"entries":[`...)
	var lastSeq uint64
	var comma, next string
	for n := 0; it.Next(); n++ {
		e := it.Entry()
		if n == p.limit || w.sent || !w.makeRoom(encodedLen(e, p.values)) && n > 0 {
			next = p.next(c.req.key, lastSeq)
			break
		}
		if err := w.add(comma, ""); err != nil {
			return err
		}
		// The entry is gone with the next step, so what the cursor needs of it is kept.
		c.req.key, lastSeq, comma = append(c.req.key[:0], e.Key...), e.Seq, ","
	}
	if it.cut {
		next = p.next(it.Entry().Key, it.Entry().Seq)
	}
	w.buf = append(w.buf, ']')
	if next != "" {
		w.buf = appendString(append(w.buf, `,"next":`...), next)
	}
	w.buf = append(w.buf, "}\n"...)
	return it.Err()
}

// cursorAhead is the answer to a cursor from a node that is further than this one.
func cursorAhead() *problem {
	return &problem{status: http.StatusServiceUnavailable, code: codeNotReady,
		detail: "this node has not applied the entry that the cursor stands on; try again, or ask another node"}
}
