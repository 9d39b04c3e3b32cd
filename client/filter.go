package client

import (
	"errors"
	"iter"
	"net/http"
	"slices"
	"strings"
	"time"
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
	// See docs/guides/queries.md for the language.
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
	if f.SubjectID != "" {
		q.add("subject_id", f.SubjectID)
	}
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

// checkFiltered returns an error if the node did not apply the filter to a page.
func checkFiltered(asked bool, h http.Header) error {
	if asked && !isFilteredPage(h) {
		return errors.New("the filter was not applied; the node may run an older version")
	}
	return checkExprApplied(h)
}

// checkExprApplied returns an error if the node predates Filter.Expr, Filter.SubjectID or
// WatchOptions.Erased. Such a node still applies the other conditions.
func checkExprApplied(h http.Header) error {
	switch ignored := strings.Split(h.Get("X-Scribe-Ignored"), ", "); {
	case slices.Contains(ignored, "filter"):
		return errors.New("the filter expression was not applied; the node runs an older version")
	case slices.Contains(ignored, "erasures"):
		return errors.New("the watch would not report erasures; the node runs an older version")
	case slices.Contains(ignored, "until"):
		return errors.New("the watch would not end; the node runs an older version")
	case slices.Contains(ignored, "subject_id"):
		return errors.New("the subject was not applied as a filter; the node runs an older version")
	}
	return nil
}
