package httpapi

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxSeen and maxSeenBytes bound the entries, and their values, that are read for one page of a list that leaves some out. A page that
// ends there may be empty, and has a cursor.
const (
	maxSeen      = 1 << 16
	maxSeenBytes = 64 << 20
)

// maxFields bounds the conditions on fields, each of which reads a value anew.
const maxFields = 32

// filterOf reads the conditions of a query, but for its prefix.
func parseFilter(c *call, q *query) (f request.Filter, err error) {
	if f.From, err = q.timeBound("from_time"); err != nil {
		return f, err
	}
	if f.To, err = q.timeBound("to_time"); err != nil {
		return f, err
	}
	if f.Op, err = q.op(); err != nil {
		return f, err
	}
	for _, condition := range q.all("where") {
		if !c.auth.canReadValues() {
			return f, forbidden("where looks into values, which your role may not read")
		}
		if len(f.Fields) == maxFields {
			return f, badRequest(fmt.Sprintf("where can be given at most %d times", maxFields))
		}
		field, err := request.ParseFieldFilter(condition)
		if err != nil {
			return f, badRequest("where: " + err.Error())
		}
		f.Fields = append(f.Fields, field)
	}
	return f, nil
}

// feedFilterOf is filterOf for the ledger in seq order, where the prefix is a condition too.
func parseFeedFilter(c *call, q *query) (request.Filter, error) {
	f, err := parseFilter(c, q)
	if err != nil {
		return f, err
	}
	prefix, _, err := q.get("prefix")
	f.Prefix = []byte(prefix)
	return f, err
}

// op returns the operation that is asked for; 0 for any.
func (q *query) op() (tlog.Op, error) {
	name, _, err := q.get("op")
	if name == "" {
		return 0, err
	}
	for _, op := range []tlog.Op{tlog.OpPut, tlog.OpDelete, tlog.OpSegment} {
		if strings.EqualFold(name, op.String()) {
			return op, nil
		}
	}
	return 0, badRequest("op is put, delete or segment")
}

// skipEarly returns the first seq from which on entries are late enough for a filter, and not less than from.
func skipEarly(r EntryReader, f *request.Filter, from uint64) (uint64, error) {
	if f.From == nil {
		return from, nil
	}
	early, err := r.SeqAtTime(*f.From - 1)
	return max(from, early), err
}

// feed walks the entries in [from, end) that a filter wants, and that whoever asks may see.
func walkFeed(c *call, r EntryReader, from, end uint64, f *request.Filter, values bool) *filtered {
	return &filtered{Walk: feed.Entries(r, from, end, !values && len(f.Fields) == 0), c: c, reader: r, filter: f, inOrder: true}
}

// filtered leaves out of a walk what a filter does not want, and what whoever asks may not see. It charges the values that it loads.
type filtered struct {
	*feed.Walk
	c       *call
	reader  EntryReader
	filter  *request.Filter // nil: nothing is left out
	inOrder bool            // of seqs, and so of times
	most    int             // entries to look at, within maxSeenBytes; 0 for no bound on either

	seen, bytes int
	cut         bool        // the walk has stopped at its bound; Entry is the last one that was looked at
	charged     int         // for the value of the current entry
	piecewise   *feed.Value // that value, where there was no room for all of it
	text        bool        // piecewise is UTF-8
	err         error
}

// Next moves to the next entry that is wanted.
func (f *filtered) Next() bool {
	for f.err == nil {
		f.unload()
		if f.cut = f.most > 0 && (f.seen == f.most || f.bytes >= maxSeenBytes); f.cut || !f.Walk.Next() {
			return false
		}
		if f.seen++; f.seen%1024 == 0 {
			f.Pause()                                          // a long search sends nothing
			if f.err = f.c.req.Context().Err(); f.err != nil { // a client that leaves ends the walk
				return false
			}
		}
		if f.filter == nil {
			return true
		}
		if f.inOrder && f.filter.Past(&f.Entry().Record) {
			return false
		}
		if f.wants(f.Entry()) {
			return true
		}
	}
	return false
}

// wants judges an entry, and loads its value where that is needed.
func (f *filtered) wants(e *ledger.Entry) bool {
	if !f.filter.Record(&e.Record) || f.c.auth.hasPrefixes() && (e.Op == tlog.OpSegment || !f.c.auth.principal.Covers(e.Key)) {
		return false
	}
	if len(f.filter.Fields) == 0 {
		return true
	}
	f.err, f.bytes = f.Load(), f.bytes+int(e.ValueSize)
	return f.err == nil && f.filter.Value(e.Value)
}

// Err is what has ended the walk early.
func (f *filtered) Err() error { return cmp.Or(f.err, f.Walk.Err()) }

// Close ends the walk.
func (f *filtered) Close() {
	f.unload()
	f.Walk.Close()
}
