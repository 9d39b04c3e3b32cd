package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Filter omits entries from a list. An entry must match every field that is set. The server
// applies the filter, except with Options.Verifiers: the client then reads and proves the whole
// list, and applies the filter itself.
type Filter struct {
	From, To time.Time // written at or after From, and before To
	Op       Op
	// Where lists the fields that JSON values must have. Each is a dotted path, a colon and a
	// value, such as "user.id:42".
	Where []string
	// Expr is an expression that must hold for JSON values, such as `amount > 10 and "a" in tags`.
	// The language is described at
	// https://github.com/scribe-ledger/scribe/blob/main/docs/guides/queries.md.
	// Values whose time a date comparison cannot read
	// are counted, and reported to Options.Hint or else logged as a warning. So are values in which
	// a path of Expr or Where meets a list or a name with dots.
	Expr string
	// SubjectID selects the values of one subject, including erased ones; see [Entry].
	SubjectID string
}

func (f *Filter) addTo(q *query) {
	if f == nil {
		return
	}
	if !f.From.IsZero() {
		q.add("from_time", f.From.UTC().Format(time.RFC3339Nano))
	}
	if !f.To.IsZero() {
		q.add("to_time", f.To.UTC().Format(time.RFC3339Nano))
	}
	if f.Op != "" {
		q.add("op", string(f.Op))
	}
	for _, condition := range f.Where {
		q.add("where", condition)
	}
	if f.Expr != "" {
		q.add("filter", f.Expr)
	}
	q.addFlag(unreadableTimesParameter, f.comparesTimes())
	q.addFlag(unreadablePathsParameter, f.hasValueConditions())
	if f.SubjectID != "" {
		q.add("subject_id", f.SubjectID)
	}
}

// unreadablePathsParameter asks for the count of the paths that a filter could not read.
const unreadablePathsParameter = "unreadable_paths"

// unreadableTimesParameter asks for the count of the times that a filter could not read.
const unreadableTimesParameter = "unreadable_times"

// comparesTimes reports whether Expr is valid and can meet an unreadable time.
func (f *Filter) comparesTimes() bool {
	condition, err := jsonfilter.Parse(f.Expr)
	return err == nil && jsonfilter.Set{condition}.ComparesTimes()
}

// isSet reports whether the filter has any condition.
func (f *Filter) isSet() bool {
	return f != nil && (!f.From.IsZero() || !f.To.IsZero() || f.Op != "" || f.SubjectID != "" || f.hasValueConditions())
}

func (f *Filter) hasValueConditions() bool { return len(f.Where) > 0 || f.Expr != "" }

func (o *EntriesOptions) isFiltered() bool { return o.Prefix != "" || o.Filter.isSet() }

func failedList(err error) iter.Seq2[*Entry, error] {
	return func(yield func(*Entry, error) bool) { yield(nil, err) }
}

// checkFiltered returns an error if the node did not apply the filter to a page, as when a proxy
// drops the query.
func checkFiltered(asked bool, h http.Header) error {
	if asked && !isFilteredPage(h) {
		return errors.New("the filter was not applied; a proxy may have dropped it")
	}
	return nil
}

// matchesRecord reports whether e meets the conditions that its record decides.
func (f *Filter) matchesRecord(e *Entry) bool {
	isInPeriod := !e.Time.Before(f.From) && (f.To.IsZero() || e.Time.Before(f.To))
	hasOp := f.Op == "" || strings.EqualFold(string(f.Op), string(e.Op))
	hasSubject := f.SubjectID == "" || strings.EqualFold(f.SubjectID, e.SubjectID)
	return isInPeriod && hasOp && hasSubject
}

// A recordFilter applies the conditions of a list to a proven record, before its value is fetched.
type recordFilter struct {
	*Filter
	prefix string
}

// rejects reports whether the list omits r whatever its value is. f may be nil.
func (f *recordFilter) rejects(r *tlog.Record) bool {
	if f == nil {
		return false
	}
	e := entryOf(r)
	return !strings.HasPrefix(e.Key, f.prefix) || !f.matchesRecord(e)
}

// listOrder is the order of a list in time, which determines where a time bound ends it.
type listOrder int

const (
	unordered listOrder = iota
	oldestFirst
	newestFirst
)

// A localFilter applies a Filter to a proven list. A server cannot prove that it omitted only
// entries that do not match, so a verifying client reads all of them.
type localFilter struct {
	*Filter
	order    listOrder
	limit    uint64 // matching entries; 0 means no limit
	keysOnly bool

	unreadable unreadableValues // each iteration counts in a copy
}

// needsValues reports whether the unfiltered list must include values.
func (f localFilter) needsValues() bool { return !f.keysOnly || f.hasValueConditions() }

// apply returns the matching entries of list. It adds the values that it could not read to the omissions
// of via, or else reports them itself.
func (f localFilter) apply(via sender, list iter.Seq2[*Entry, error]) iter.Seq2[*Entry, error] {
	if via.omissions != nil {
		return f.applyCounting(list, &via.omissions.unreadable)
	}
	return func(yield func(*Entry, error) bool) {
		unreadable := f.unreadable
		defer unreadable.report()
		f.applyCounting(list, &unreadable)(yield)
	}
}

// applyCounting is like apply, but leaves the final report to the caller.
func (f localFilter) applyCounting(list iter.Seq2[*Entry, error], unreadable *unreadableValues) iter.Seq2[*Entry, error] {
	conditions, err := f.parse()
	if err != nil {
		return failedList(rejectedFilter(err))
	}

	return listOf(func(yield func(*Entry) bool) error {
		var count uint64
		for e, err := range list {
			if err != nil {
				return err
			}

			// Times never decrease with the seq, so an ordered list cannot return to the period.
			isEarly := e.Time.Before(f.From)
			isLate := !f.To.IsZero() && !e.Time.Before(f.To)
			hasLeftPeriod := (isEarly && f.order == newestFirst) || (isLate && f.order == oldestFirst)
			if hasLeftPeriod {
				break
			}

			// Conditions on a value match only puts whose value still exists. An entry with
			// KeyMissing may have one, and is handled below.
			lacksDocument := e.Op != OpPut || e.Erased
			if !f.matchesRecord(e) || (len(conditions) > 0 && lacksDocument) {
				continue
			}

			verdict := conditions.Test(e.Value)
			if cause, isUncertain := verdict.Cause(); isUncertain {
				unreadable.add(cause, 1)
			}
			// KeyMissing is the server's unproven claim that it lacks the value's encryption key.
			// If such an entry were dropped, a server could hide any encrypted match with that
			// claim.
			if !verdict.IsMatch() && !e.KeyMissing {
				continue
			}

			if f.keysOnly {
				e.Value, e.HasValue, e.Subject, e.Salt = nil, false, "", nil
			}
			count++
			if !yield(e) || count == f.limit {
				return nil
			}
		}
		return nil
	})
}

// parse validates the filter and returns its conditions on values.
func (f localFilter) parse() (conditions jsonfilter.Set, err error) {
	if err := checkPeriod(f.From, f.To); err != nil {
		return nil, err
	}
	if !slices.Contains([]Op{"", OpPut, OpDelete, OpSegment}, Op(strings.ToLower(string(f.Op)))) {
		return nil, errors.New("op must be put, delete or segment")
	}
	if _, err := erasure.ParseSubjectID(f.SubjectID); f.SubjectID != "" && err != nil {
		return nil, err
	}
	for _, text := range f.Where {
		where, err := jsonfilter.ParseWhere(text)
		if err != nil {
			return nil, fmt.Errorf("where: %w", err)
		}
		conditions = append(conditions, where)
	}
	if f.Expr == "" {
		return conditions, nil
	}
	expr, err := jsonfilter.Parse(f.Expr)
	if err != nil {
		return nil, fmt.Errorf("filter: %w", err)
	}
	return append(conditions, expr), nil
}

// newLocalFilter returns a localFilter, and reports the hint that a server would have sent for it.
func (c *Client) newLocalFilter(filter *Filter, order listOrder, limit uint64, keysOnly bool) localFilter {
	f := localFilter{filter, order, limit, keysOnly, unreadableValues{hint: c.opts.Hint}}
	if conditions, err := f.parse(); err == nil {
		c.opts.reportHint(access.Redact(conditions.Hint()))
	}
	return f
}

// rejectedFilter returns the error with which a server would have rejected the filter.
func rejectedFilter(cause error) error {
	return &Error{Status: http.StatusBadRequest, Code: CodeBadRequest, Detail: cause.Error()}
}

// checkPeriod repeats the node's check for the reads that do not send both ends of their period.
func checkPeriod(from, to time.Time) error {
	if !to.IsZero() && to.Before(from) {
		return errors.New("the period ends before it starts; swap its ends")
	}
	return nil
}

// watchLocally implements a filtered watch for a client with verifier keys.
func watchLocally(ctx context.Context, c *Client, o WatchOptions) iter.Seq2[*Entry, error] {
	f, err := c.takeWatchFilter(&o)
	if err != nil {
		return failedList(err)
	}
	return f.apply(c.direct(), c.Watch(ctx, o))
}

// takeWatchFilter validates the filter of o and removes it, so that o selects every entry that the
// filter must see.
func (c *Client) takeWatchFilter(o *WatchOptions) (localFilter, error) {
	f := c.newLocalFilter(o.Filter, unordered, 0, o.KeysOnly)
	f.unreadable.isEndless = true
	if !f.To.IsZero() {
		return f, rejectedFilter(errors.New("a watch does not support to_time; use Entries"))
	}
	if _, err := f.parse(); err != nil {
		return f, rejectedFilter(err)
	}
	if o.From == nil && !f.From.IsZero() {
		o.From = new(uint64(0))
	}
	o.Filter, o.KeysOnly = nil, !f.needsValues()
	return f, nil
}

// keepEntries returns the entries of list for which keep holds, and its error.
func keepEntries(list iter.Seq2[*Entry, error], keep func(*Entry) bool) iter.Seq2[*Entry, error] {
	return func(yield func(*Entry, error) bool) {
		for e, err := range list {
			if (err != nil || keep(e)) && !yield(e, err) {
				return
			}
		}
	}
}
