package client

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"strings"
)

// walker is one walk over a list.
type walker interface {
	// target is the request for the next page, of at most limit entries.
	target(limit uint64, cursor string) string
	// begin learns whether the server has left entries out of a page, and says what is wrong with that.
	begin(filtered bool) error
	// accept sees every entry before it is yielded, and says what is wrong with its place in the list.
	accept(e *Entry) error
}

type rangeWalk struct {
	o    RangeOptions
	last *Entry
}

func (w *rangeWalk) target(limit uint64, cursor string) string {
	var q query
	for _, p := range [][2]string{{"prefix", w.o.Prefix}, {"start", w.o.Start}, {"end", w.o.End}, {"cursor", cursor}} {
		if p[1] != "" {
			q.add(p[0], p[1])
		}
	}
	if w.o.AsOfSeq != nil {
		q.addUint("as_of_seq", *w.o.AsOfSeq)
	}
	q.addUint("limit", limit)
	q.addFlag("reverse", w.o.Reverse)
	q.addFlag("keys_only", w.o.KeysOnly)
	w.o.Consistency.addTo(&q)
	w.o.Filter.addTo(&q)
	return "/v1/range" + q.String()
}

func (w *rangeWalk) begin(filtered bool) error { return checkFiltered(w.o.Filter.set(), filtered) }

func (w *rangeWalk) accept(e *Entry) error {
	if w.last != nil {
		order := strings.Compare(w.last.Key, e.Key)
		if order == 0 || (order > 0) != w.o.Reverse {
			return fmt.Errorf("the key %q comes after %q", e.Key, w.last.Key)
		}
	}
	if !strings.HasPrefix(e.Key, w.o.Prefix) || e.Key < w.o.Start || (w.o.End != "" && e.Key >= w.o.End) {
		return fmt.Errorf("the key %q is not in the range", e.Key)
	}
	w.last = e
	return nil
}

type historyWalk struct {
	o   HistoryOptions
	key string
}

func (w *historyWalk) target(limit uint64, _ string) string {
	var q query
	q.addUint("limit", limit)
	if w.o.Before != nil {
		q.addUint("before", *w.o.Before)
	}
	q.addFlag("values", w.o.Values)
	w.o.Consistency.addTo(&q)
	return keyPath("/v1/history/", w.key) + q.String()
}

func (w *historyWalk) begin(bool) error { return nil }

func (w *historyWalk) accept(e *Entry) error {
	if e.Key != w.key {
		return fmt.Errorf("entry %d is of the key %q", e.Seq, e.Key)
	}
	if w.o.Before != nil && e.Seq >= *w.o.Before {
		return fmt.Errorf("entry %d comes where one before %d should", e.Seq, *w.o.Before)
	}
	w.o.Before = &e.Seq
	return nil
}

type entriesWalk struct {
	o      EntriesOptions
	proven bool // the walk is to be proven whole, whatever the server says
	gaps   bool // the server leaves entries out: by a filter, or by the prefixes of the caller's key
}

func (w *entriesWalk) begin(filtered bool) error {
	w.gaps = filtered && !w.proven
	return checkFiltered(w.o.filtered(), filtered)
}

func (w *entriesWalk) target(limit uint64, cursor string) string {
	var q query
	if w.gaps {
		q.add("cursor", cursor)
	}
	q.addUint("from", w.o.From)
	q.addUint("limit", limit)
	q.addFlag("keys_only", w.o.KeysOnly)
	w.o.Consistency.addTo(&q)
	if w.o.Prefix != "" {
		q.add("prefix", w.o.Prefix)
	}
	w.o.Filter.addTo(&q)
	return "/v1/entries" + q.String()
}

func (w *entriesWalk) accept(e *Entry) error {
	if e.Seq < w.o.From || e.Seq > w.o.From && !w.gaps {
		return fmt.Errorf("entry %d comes where %d should", e.Seq, w.o.From)
	}
	w.o.From = e.Seq + 1
	return nil
}

// walk yields the entries of one page after another. Every walk over the iterator begins anew.
func (c *Client) walk(ctx context.Context, limit, pageSize uint64, begin func() walker) iter.Seq2[*Entry, error] {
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
			path := w.target(n, cursor)
			entries, next, err := c.page(ctx, w, path, cursor, n)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, e := range entries {
				if err := w.accept(e); err != nil {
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

// page reads one page. One that says there is more holds an entry or, if it is filtered, has a new cursor, so that a walk always gets on.
func (c *Client) page(ctx context.Context, w walker, path, cursor string, limit uint64) (entries []*Entry, next string, err error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, target: path})
	if err != nil {
		return nil, "", err
	}
	var page struct {
		Entries []*Entry `json:"entries"`
		Next    string   `json:"next"`
	}
	if err := json.Unmarshal(a.body, &page); err != nil {
		return nil, "", &ProtocolError{Path: path, Problem: "the page cannot be read: " + err.Error()}
	}
	for _, e := range page.Entries {
		if e == nil {
			return nil, "", &ProtocolError{Path: path, Problem: "an entry is null"}
		}
	}
	if uint64(len(page.Entries)) > limit {
		return nil, "", &ProtocolError{Path: path, Problem: "there are more entries than asked for"}
	}
	filtered := a.header.Get("X-Scribe-Filtered") != ""
	if err := w.begin(filtered); err != nil && len(page.Entries) > 0 {
		return nil, "", &ProtocolError{Path: path, Problem: err.Error()}
	}
	if page.Next != "" && len(page.Entries) == 0 && (!filtered || page.Next == cursor) {
		return nil, "", &ProtocolError{Path: path, Problem: "an empty page says that there is more"}
	}
	return page.Entries, page.Next, nil
}
