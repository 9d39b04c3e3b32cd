package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/jsonfilter"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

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
}

// needsValues reports whether the unfiltered list must include values.
func (f localFilter) needsValues() bool { return !f.keysOnly || f.hasValueConditions() }

// apply returns the matching entries of list.
func (f localFilter) apply(list iter.Seq2[*Entry, error]) iter.Seq2[*Entry, error] {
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
			early, late := e.Time.Before(f.From), !f.To.IsZero() && !e.Time.Before(f.To)
			if early && f.order == newestFirst || late && f.order == oldestFirst {
				break
			}
			if early || late || f.Op != "" && !strings.EqualFold(string(f.Op), string(e.Op)) || len(conditions) > 0 && e.Op != OpPut {
				continue
			}
			if f.SubjectID != "" && !strings.EqualFold(f.SubjectID, e.SubjectID) || len(conditions) > 0 && e.Erased {
				continue
			}
			if !conditions.Matches(e.Value) && !e.KeyMissing { // Nothing proves that such a value does not match.
				continue
			}
			if f.keysOnly {
				e.Value, e.HasValue, e.Subject, e.Salt = nil, false, "", nil
			}
			if count++; !yield(e) || count == f.limit {
				return nil
			}
		}
		return nil
	})
}

// parse validates the filter and returns its conditions on values.
func (f localFilter) parse() (conditions jsonfilter.Set, err error) {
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
	f := localFilter{filter, order, limit, keysOnly}
	if conditions, err := f.parse(); err == nil {
		c.opts.reportHint(access.Redact(conditions.Hint()))
	}
	return f
}

// rejectedFilter returns the error with which a server would have rejected the filter.
func rejectedFilter(cause error) error {
	return &Error{Status: http.StatusBadRequest, Code: CodeBadRequest, Detail: cause.Error()}
}

// watchLocally implements a filtered watch for a client with verifier keys.
func watchLocally(ctx context.Context, c *Client, o WatchOptions) iter.Seq2[*Entry, error] {
	f, err := c.takeWatchFilter(&o)
	if err != nil {
		return failedList(err)
	}
	return f.apply(c.Watch(ctx, o))
}

// takeWatchFilter validates the filter of o and removes it, so that o selects every entry that the
// filter must see.
func (c *Client) takeWatchFilter(o *WatchOptions) (localFilter, error) {
	f := c.newLocalFilter(o.Filter, unordered, 0, o.KeysOnly)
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
