package httpapi

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/filter"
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
func (c *call) filterOf(q *query) (f filter.Filter, err error) {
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
		if !c.readsValues() {
			return f, forbidden("where looks into values, which your role may not read")
		}
		if len(f.Fields) == maxFields {
			return f, badRequest(fmt.Sprintf("where can be given at most %d times", maxFields))
		}
		field, err := filter.ParseField(condition)
		if err != nil {
			return f, badRequest("where: " + err.Error())
		}
		f.Fields = append(f.Fields, field)
	}
	return f, nil
}

// feedFilterOf is filterOf for the ledger in seq order, where the prefix is a condition too.
func (c *call) feedFilterOf(q *query) (filter.Filter, error) {
	f, err := c.filterOf(q)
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
func (c *call) skipEarly(f *filter.Filter, from uint64) (uint64, error) {
	if f.From == nil {
		return from, nil
	}
	early, err := c.backend.SeqAtTime(*f.From - 1)
	return max(from, early), err
}

// feed walks the entries from a seq on that a filter wants, and that whoever asks may see.
func (c *call) feed(from uint64, f *filter.Filter, values bool) (*filtered, error) {
	values = values || len(f.Fields) > 0
	late := values && (c.bounded() || len(f.Prefix) > 0 || f.Op == tlog.OpDelete) // the values of other keys are not read
	all, err := c.backend.Entries(from, !values || late)
	if err != nil {
		return nil, err
	}
	return &filtered{Iterator: all, c: c, filter: f, inOrder: true, loads: late}, nil
}

// filtered leaves out of a walk what a filter does not want, and what whoever asks may not see.
type filtered struct {
	ledger.Iterator
	c       *call
	filter  *filter.Filter
	inOrder bool // of seqs, and so of times
	loads   bool // the walk is without values, and those of wanted entries are read one by one
	most    int  // entries to look at, within maxSeenBytes; 0 for no bound on either
	limit   int  // wanted entries behind which nothing is looked at; 0 for no limit

	seen, bytes int
	found       int
	lastKey     []byte // of the last entry that was looked at
	lastSeq     uint64
	cut         bool // the walk has ended at its bound
	entry       ledger.Entry
	err         error
}

// list answers with the walk's entries. The work for a page is bounded.
func (f *filtered) list(p page) error {
	if f.filter.All() && !f.c.bounded() {
		return f.c.list(f.Iterator, p)
	}
	f.c.head.add("X-Scribe-Filtered", "1")
	if p.ndjson {
		f.limit = p.limit // no cursor says whether there is more
	} else {
		f.most, p.filtered = maxSeen, f
	}
	return f.c.list(f, p)
}

// Next implements ledger.Iterator.
func (f *filtered) Next() bool {
	for f.err == nil && (f.limit == 0 || f.found < f.limit) {
		if f.cut = f.most > 0 && (f.seen == f.most || f.bytes >= maxSeenBytes); f.cut || !f.Iterator.Next() {
			return false
		}
		f.entry = *f.Iterator.Entry()
		e := &f.entry
		if f.inOrder && f.filter.Past(&e.Record) {
			return false
		}
		wanted, err := f.wants(e)
		if f.seen++; err == nil && f.seen%1024 == 0 {
			err = f.c.r.Context().Err() // a client that leaves ends the walk
		}
		if f.err = err; err != nil {
			return false
		}
		f.lastKey, f.lastSeq, f.bytes = append(f.lastKey[:0], e.Key...), e.Seq, f.bytes+len(e.Value)
		if wanted {
			f.found++
			return true
		}
	}
	return false
}

// wants judges an entry, and gives it its value where that is needed.
func (f *filtered) wants(e *ledger.Entry) (bool, error) {
	if !f.filter.Record(&e.Record) || f.c.bounded() && (e.Op == tlog.OpSegment || !f.c.who.Covers(e.Key)) {
		return false, nil
	}
	if f.loads && e.Op == tlog.OpPut {
		whole, err := f.c.backend.Get(e.Key, ledger.Selector{Kind: ledger.BySeq, Seq: e.Seq})
		if err != nil {
			return false, err
		}
		e.Value = whole.Value
	}
	return f.filter.Value(e.Value), nil
}

// Entry implements ledger.Iterator.
func (f *filtered) Entry() *ledger.Entry { return &f.entry }

// Err implements ledger.Iterator.
func (f *filtered) Err() error { return cmp.Or(f.err, f.Iterator.Err()) }
