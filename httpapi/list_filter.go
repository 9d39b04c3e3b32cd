package httpapi

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxScanned and maxScannedBytes limit the entries and value bytes that are read for one page of a
// filtered list. A page that ends at this limit has a cursor and may be empty.
const (
	maxScanned      = 1 << 16
	maxScannedBytes = 64 << 20
)

// maxFields limits the number of field conditions, each of which parses the value again.
const maxFields = 32

// A listFilter is the filter of a list or watch.
type listFilter struct {
	request.Filter
	// isSelected, if set, is another condition, for the entries that the caller is allowed to see.
	isSelected func(*ledger.Entry) (bool, error)
	// showsIndexEntries lets definitions, fences and rows pass the filter.
	showsIndexEntries bool
	// wantsCount indicates, for each cause, that the client reads the count of unreadable values.
	wantsCount [jsonfilter.NumCauses]bool
}

// parseFilter parses the filter conditions of a query, except for the prefix. It adds the query's
// hint to the response.
func parseFilter(c *call, q *query) (f listFilter, err error) {
	if f.From, err = q.getTimeBound("from_time"); err != nil {
		return f, err
	}
	if f.To, err = q.getTimeBound("to_time"); err != nil {
		return f, err
	}
	if f.From != nil && f.To != nil && *f.To < *f.From {
		// The empty result would suggest that nothing has happened.
		return f, badRequest("the period ends before it starts; swap from_time and to_time")
	}
	if f.Op, err = q.parseOp(); err != nil {
		return f, err
	}
	if f.Subject, err = q.parseSubjectID(); err != nil {
		return f, err
	}
	if f.showsIndexEntries, err = q.getBool("index_rows"); err != nil {
		return f, err
	}
	if f.showsIndexEntries && c.auth.hasPrefixes() {
		return f, forbidden("index_rows covers the whole ledger and requires an access key without prefixes")
	}
	for cause := range jsonfilter.NumCauses {
		if f.wantsCount[cause], err = q.getBool(cause.Parameter()); err != nil {
			return f, err
		}
	}
	params := q.getAll("where")
	if len(params) > maxFields {
		return f, badRequest(fmt.Sprintf("where can be given at most %d times", maxFields))
	}
	if expr, _, err := q.getParam("filter"); err != nil {
		return f, badRequest("filter can be given only once; join conditions with and")
	} else if expr.value != "" { // like a form field that was left blank
		params = append(params, expr)
	}
	for _, p := range params {
		if !c.auth.canReadValues() {
			return f, forbidden("the " + p.name + " parameter filters on values, which your role is not allowed to read")
		}
		condition, err := parseCondition(p)
		if err != nil {
			return f, badRequest(p.name + ": " + err.Error())
		}
		f.Fields = append(f.Fields, condition)
	}
	c.addHint(q, f.Fields)
	return f, nil
}

// parseFeedFilter is like parseFilter for reads in seq order, where the prefix is also a filter
// condition.
func parseFeedFilter(c *call, q *query) (listFilter, error) {
	f, err := parseFilter(c, q)
	if err != nil {
		return f, err
	}
	if c.subjects.asStored, err = q.getBool("stored"); err != nil {
		return f, err
	}
	if c.subjects.asStored && len(f.Fields) > 0 {
		return f, badRequest("stored cannot be combined with where or filter, which need the plaintext of values")
	}
	prefix, _, err := q.get("prefix")
	f.Prefix = []byte(prefix)
	return f, err
}

// parseOp returns the requested operation type, or 0 for any.
func (q *query) parseOp() (tlog.Op, error) {
	name, _, err := q.get("op")
	if name == "" {
		return 0, err
	}
	for _, op := range []tlog.Op{tlog.OpPut, tlog.OpDelete, tlog.OpSegment} {
		if strings.EqualFold(name, op.String()) {
			return op, nil
		}
	}
	return 0, badRequest("op must be put, delete or segment")
}

// parseSubjectID returns the requested subject, or nil for any entry.
func (q *query) parseSubjectID() (*erasure.SubjectID, error) {
	text, ok, err := q.get("subject_id")
	if !ok || err != nil {
		return nil, err
	}
	id, err := erasure.ParseSubjectID(text)
	if err != nil {
		return nil, badRequest("invalid subject_id: " + err.Error())
	}
	return &id, nil
}

// seekFromTime returns the first seq at or after from that satisfies the filter's lower time bound.
func seekFromTime(r EntryReader, f *listFilter, from uint64) (uint64, error) {
	if f.From == nil {
		return from, nil
	}
	early, err := r.SeqAtTime(*f.From - 1)
	return max(from, early), err
}

// walkFeed iterates over the entries in [from, end) that match f and that the caller is allowed to
// see.
func walkFeed(c *call, r EntryReader, from, end uint64, f *listFilter, values bool) *filteredWalk {
	var subjects [][16]byte
	if f.Subject != nil {
		subjects = append(subjects, *f.Subject)
	}
	walk := feed.OfSubjects(r, subjects, f.selectKeys(c), from, end, !values && len(f.Fields) == 0)
	return &filteredWalk{Walk: walk, c: c, reader: r, filter: f, order: oldestFirst}
}

// selectKeys selects, by key alone, the entries that the filter must see. It returns nil to select
// all entries.
func (f *listFilter) selectKeys(c *call) *ledger.Selection {
	if len(f.Prefix) == 0 && !c.auth.hasPrefixes() {
		if f.Op == tlog.OpSegment {
			return &ledger.Selection{Records: true}
		}
		return nil
	}
	only := new(ledger.Selection)
	for _, s := range c.auth.visibleSpans(f.Prefix, access.After(string(f.Prefix))) {
		only.Spans = append(only.Spans, ledger.KeySpan(s))
	}
	return only
}

// findFeedEnd returns the seq at which a list in seq order ends. A walk that skips entries may not
// see the first one past the filter's upper time bound, so the bound is looked up.
func findFeedEnd(c *call, r EntryReader, f *listFilter) (uint64, error) {
	end := r.NextSeq()
	if f.To == nil || f.selectKeys(c) == nil {
		return end, nil
	}
	written, err := r.SeqAtTime(*f.To - 1)
	return min(end, written), err
}

// timeOrder is the order of a walk in time, which determines whether a time bound can end it.
type timeOrder uint8

const (
	unordered timeOrder = iota
	oldestFirst
	newestFirst
)

// filteredWalk is a walk that yields only the entries that match a filter and are visible to the
// caller. It reserves memory for the values that it loads.
type filteredWalk struct {
	*feed.Walk
	c         *call
	reader    EntryReader
	filter    *listFilter // nil if no entries are skipped
	order     timeOrder
	query     *feed.QueryPosition // nil unless the walk is an index query
	scanLimit int                 // limit on entries scanned, along with maxScannedBytes; 0 disables both

	scanned, bytes int
	truncated      bool            // the scan limit was reached; Entry is the last entry scanned
	reserved       int             // bytes reserved for the current value
	chunked        *feed.Value     // reader for the current value, if it does not fit in memory
	isText         bool            // chunked is valid UTF-8
	protected      *protectedValue // nil unless the current entry is encrypted, and was described or loaded
	err            error

	// The values whose verdict rests on a field that the filter could not read. Only entries that the
	// caller is allowed to see reach the filter's conditions.
	unreadable       unreadableCounts
	unreadableBefore unreadableCounts                // without the current entry
	unreadableSeqs   [jsonfilter.NumCauses]*[]uint64 // where set, collects their seqs
}

// Next advances to the next matching entry.
func (f *filteredWalk) Next() bool {
	for f.err == nil {
		f.releaseValue()
		if f.c.subjects.hasMissed {
			f.c.subjects.readAhead(f.Rest(), f.filter)
		}
		if f.c.turn.mustWait(int(f.Entry().ValueSize)) {
			f.Pause()
			f.err = f.c.turn.wait()
			if f.err != nil {
				return false
			}
		}
		f.truncated = f.scanLimit > 0 && (f.scanned == f.scanLimit || f.bytes >= maxScannedBytes)
		if f.truncated || !f.Walk.Next() {
			f.truncated = f.truncated || (f.query != nil && f.query.IsTruncated)
			return false
		}
		f.scanned++
		if f.scanned%1024 == 0 {
			// a long search sends nothing, so it would not pause otherwise
			f.Pause()
			f.err = f.c.req.Context().Err()
			if f.err != nil { // stop if the client has disconnected
				return false
			}
		}
		if f.filter == nil {
			return true
		}
		if r := &f.Entry().Record; (f.order == oldestFirst && f.filter.IsPastEnd(r)) || (f.order == newestFirst && f.filter.IsBeforeStart(r)) {
			return false
		}
		if f.matchEntry(f.Entry()) {
			return true
		}
	}
	return false
}

// matchEntry reports whether e passes the filter. It loads the value if necessary.
func (f *filteredWalk) matchEntry(e *ledger.Entry) bool {
	f.unreadableBefore = f.unreadable
	if system.IsRecord(&e.Record) && !f.filter.showsIndexEntries {
		return false
	}
	if !f.filter.MatchesRecord(&e.Record) || (f.c.auth.hasPrefixes() && (e.Op == tlog.OpSegment || !f.c.auth.principal.Covers(e.Key))) {
		return false
	}
	if f.filter.isSelected != nil {
		var isSelected bool
		isSelected, f.err = f.filter.isSelected(e)
		if !isSelected {
			return false
		}
	}
	if len(f.filter.Fields) == 0 {
		return true
	}
	// If a filter makes more than maxFields passes over a value, each byte counts several times, so
	// that a page scans fewer bytes.
	work := int(e.ValueSize) * (1 + (f.filter.Fields.Cost()-1)/maxFields)
	f.err, f.bytes = f.Load(), f.bytes+work
	if f.err == nil && f.isUnreadable() { // a value that can still be restored may match
		return f.protected.missing != nil && !f.protected.missing.IsLost
	}
	if f.err != nil {
		return false
	}
	var verdict jsonfilter.Verdict
	if work <= maxScannedBytes {
		verdict = f.filter.Fields.Test(f.value())
	} else {
		// This value alone is more work than a page, so other scans take turns during its evaluation.
		f.Pause()
		verdict, f.err = f.filter.Fields.TestInSteps(f.value(), f.c.turn.yield)
	}
	if cause, isUncertain := verdict.Cause(); isUncertain {
		f.countUnreadable(cause, e.Seq)
	}
	return verdict.IsMatch()
}

// Err returns the error that ended the walk early, if any.
func (f *filteredWalk) Err() error { return cmp.Or(f.err, f.Walk.Err()) }

// Close ends the walk.
func (f *filteredWalk) Close() {
	f.releaseValue()
	f.Walk.Close()
}
