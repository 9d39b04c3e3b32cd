package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"strings"

	"github.com/scribe-ledger/scribe/internal/server/listwire"
)

// A walker holds the state of one iteration over a paged list.
type walker interface {
	// nextTarget returns the request for the next page of at most limit entries.
	nextTarget(limit uint64, cursor string) string
	// startPage handles the headers of a page, and returns an error if it is wrongly filtered.
	startPage(h http.Header) error
	// checkEntry is called for each entry before it is yielded, and returns an error if it is out
	// of place.
	checkEntry(e *Entry) error
}

func isFilteredPage(h http.Header) bool { return h.Get("X-Scribe-Filtered") != "" }

type rangeWalk struct {
	o    RangeOptions
	last *Entry
}

func (w *rangeWalk) nextTarget(limit uint64, cursor string) string {
	var q query
	q.addIfSet("prefix", w.o.Prefix, "start", w.o.Start, "end", w.o.End, "cursor", cursor)
	q.addReadPoint(w.o.AsOfSeq, w.o.AsOfTime)
	q.addUint("limit", limit)
	q.addFlag("reverse", w.o.Reverse)
	q.addFlag("index_rows", w.o.IndexRows)
	q.addFlag("keys_only", w.o.KeysOnly)
	w.o.Consistency.addTo(&q)
	w.o.Filter.addTo(&q)
	return "/v1/range" + q.String()
}

func (w *rangeWalk) startPage(h http.Header) error {
	return checkFiltered(w.o.Filter.isSet(), h)
}

func (w *rangeWalk) checkEntry(e *Entry) error {
	if w.last != nil {
		order := strings.Compare(w.last.Key, e.Key)
		if order == 0 || (order > 0) != w.o.Reverse {
			return fmt.Errorf("key %q follows %q", e.Key, w.last.Key)
		}
	}
	if !strings.HasPrefix(e.Key, w.o.Prefix) || e.Key < w.o.Start || (w.o.End != "" && e.Key >= w.o.End) {
		return fmt.Errorf("key %q is not in the range", e.Key)
	}
	w.last = e
	return nil
}

type historyWalk struct {
	o   HistoryOptions
	key string
}

func (w *historyWalk) nextTarget(limit uint64, cursor string) string {
	var q query
	if isPosition(cursor) || (cursor != "" && w.o.Filter.isSet()) {
		q.add("cursor", cursor)
	}
	return w.o.target(w.key, &q, limit)
}

func (w *historyWalk) startPage(h http.Header) error { return checkFiltered(w.o.Filter.isSet(), h) }

func (w *historyWalk) checkEntry(e *Entry) error {
	if err := w.o.checkVersion(w.key, e); err != nil {
		return err
	}
	w.o.Before = &e.Seq
	return nil
}

// target returns the request for a page of the history of key. q has the order and the cursor.
func (o *HistoryOptions) target(key string, q *query, limit uint64) string {
	q.addUint("limit", limit)
	if o.Before != nil {
		q.addUint("before", *o.Before)
	}
	q.addFlag("values", o.Values)
	o.Filter.addTo(q)
	o.Consistency.addTo(q)
	return keyPath("/v1/history/", key) + q.String()
}

// checkVersion returns an error unless e is a version of key below o.Before.
func (o *HistoryOptions) checkVersion(key string, e *Entry) error {
	if e.Key != key {
		return fmt.Errorf("entry %d has key %q", e.Seq, e.Key)
	}
	if o.Before != nil && e.Seq >= *o.Before {
		return fmt.Errorf("got entry %d, want one before %d", e.Seq, *o.Before)
	}
	return nil
}

type entriesWalk struct {
	o    EntriesOptions
	gaps bool // the server omits entries, due to a filter or the access key's prefixes
}

func (w *entriesWalk) startPage(h http.Header) error {
	reportBeyondEnd(h, w.o.BeyondEnd)
	w.gaps = isFilteredPage(h)
	return checkFiltered(w.o.isFiltered(), h)
}

func (w *entriesWalk) nextTarget(limit uint64, cursor string) string {
	var q query
	if cursor = cmp.Or(cursor, w.o.After); w.gaps || isPosition(cursor) {
		q.add("cursor", cursor)
	}
	q.addUint("from", w.o.From)
	q.addFlag("index_rows", w.o.IndexRows)
	q.addFlag("stored", w.o.Stored)
	q.addUint("limit", limit)
	q.addFlag("keys_only", w.o.KeysOnly)
	w.o.Consistency.addTo(&q)
	if w.o.Prefix != "" {
		q.add("prefix", w.o.Prefix)
	}
	w.o.Filter.addTo(&q)
	return "/v1/entries" + q.String()
}

func (w *entriesWalk) checkEntry(e *Entry) error {
	if e.Seq < w.o.From || (e.Seq > w.o.From && !w.gaps) {
		return fmt.Errorf("got entry %d, want %d", e.Seq, w.o.From)
	}
	w.o.From = e.Seq + 1
	return nil
}

// walkPages returns an iterator over the entries of successive pages. Each use of the iterator
// starts from the beginning.
func (via sender) walkPages(ctx context.Context, limit, pageSize uint64, begin func() walker) iter.Seq2[*Entry, error] {
	if pageSize == 0 {
		pageSize = defaultPageSize
	}
	return func(yield func(*Entry, error) bool) {
		w, left, cursor := begin(), limit, ""
		for {
			n := pageSize
			if limit > 0 {
				n = min(n, left)
			}
			path := w.nextTarget(n, cursor)
			entries, next, err := via.fetchPage(ctx, w, path, cursor, n)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, e := range entries {
				if err := w.checkEntry(e); err != nil {
					yield(nil, &ProtocolError{Path: path, Problem: err.Error()})
					return
				}
				if !yield(e, nil) {
					return
				}
			}
			left -= min(left, uint64(len(entries)))
			if next == "" || (limit > 0 && left == 0) {
				return
			}
			cursor = next
		}
	}
}

// fetchPage reads one page. To guarantee progress, every page except the last must contain an
// entry. The exception is a filtered page, which can be empty as long as its cursor advances.
func (via sender) fetchPage(
	ctx context.Context, w walker, path, cursor string, limit uint64,
) (entries []*Entry, next string, err error) {
	r := &call{method: http.MethodGet, target: path, header: acceptList, isCompared: true}
	if records, ok := w.(*recordsWalk); ok {
		r.method, r.header, r.body = http.MethodPost, jsonRequest, records.body
	}
	a, err := via.do(ctx, r)
	if err != nil {
		return nil, "", err
	}
	page, err := a.parsePage(limit)
	if err != nil {
		return nil, "", &ProtocolError{Path: path, Problem: "invalid page: " + err.Error()}
	}
	for _, e := range page.Entries {
		if e == nil {
			return nil, "", &ProtocolError{Path: path, Problem: "an entry is null"}
		}
	}
	if err := w.startPage(a.header); err != nil && len(page.Entries) > 0 {
		return nil, "", &ProtocolError{Path: path, Problem: err.Error()}
	}
	if at := a.header.Get("X-Scribe-Position"); page.Next != "" && isPosition(at) {
		page.Next = at // unlike a seq, the server can check it against its history
	}
	if page.Next != "" && len(page.Entries) == 0 && (!isFilteredPage(a.header) || page.Next == cursor) {
		return nil, "", &ProtocolError{Path: path, Problem: "empty page has a next cursor"}
	}
	if via.omissions != nil {
		via.omissions.unreadable.addPage(a.header)
	}
	return page.Entries, page.Next, nil
}

// The headers of requests for lists.
var (
	acceptList    = map[string]string{"Accept": listMediaTypes}
	jsonRequest   = map[string]string{"Accept": listMediaTypes, "Content-Type": "application/json"}
	binaryKeyList = map[string]string{"Accept": listMediaTypes, "Content-Type": listwire.MediaType}
)

const listMediaTypes = listwire.MediaType + ";" + listwire.ExpiredParameter + ", application/json"

// A listPage is a page of a list, or a response from /v1/get.
type listPage struct {
	Entries []*Entry `json:"entries"` // nil for a key that is not live
	Next    string   `json:"next"`

	AsOfSeq   *uint64 `json:"as_of_seq"`
	Position  string  `json:"position"`
	Remaining uint64  `json:"remaining"`
}

// size returns the number of entries in the state that /v1/get has read.
func (p *listPage) size() uint64 {
	if p.AsOfSeq == nil {
		return 0
	}
	return *p.AsOfSeq + 1
}

var errLongPage = errors.New("page has more entries than requested")

// parsePage parses a page of at most limit entries, in either form.
func (a *response) parsePage(limit uint64) (*listPage, error) {
	p := new(listPage)
	if a.header.Get("Content-Type") != listwire.MediaType {
		if err := json.Unmarshal(a.body, p); err != nil {
			return p, err
		}
		if uint64(len(p.Entries)) > limit {
			return p, errLongPage
		}
		return p, nil
	}
	p.Entries = make([]*Entry, 0, min(limit, defaultPageSize))
	t, err := listwire.DecodePage(a.body, func(w *listwire.Entry) (err error) {
		if uint64(len(p.Entries)) == limit {
			return errLongPage
		}
		var e *Entry
		if w != nil {
			e, err = decodedEntry(w)
		}
		p.Entries = append(p.Entries, e)
		return err
	})
	p.Next, p.Position, p.Remaining = t.Next, t.Position, t.Remaining
	if t.Size > 0 {
		p.AsOfSeq = new(t.Size - 1)
	}
	return p, err
}
