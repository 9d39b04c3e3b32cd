package client

import (
	"errors"
	"fmt"
	"iter"
	"time"
)

// A Filter makes the server omit entries from a list. An entry must match every field that is set.
// The completeness of a filtered list cannot be proven, so with Options.Verifiers such a list fails
// with ErrUnprovable.
type Filter struct {
	From, To time.Time // written at or after From, and before To
	Op       Op
	// Where lists the fields that JSON values must have. Each is a dotted path, a colon and a
	// value, such as "user.id:42".
	Where []string
}

var errFiltered = fmt.Errorf("%w: a filtered list has no proof of completeness", ErrUnprovable)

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
}

// isSet reports whether the filter has any condition.
func (f *Filter) isSet() bool {
	return f != nil && (!f.From.IsZero() || !f.To.IsZero() || f.Op != "" || len(f.Where) > 0)
}

func (o *EntriesOptions) isFiltered() bool { return o.Prefix != "" || o.Filter.isSet() }

func failedList(err error) iter.Seq2[*Entry, error] {
	return func(yield func(*Entry, error) bool) { yield(nil, err) }
}

// checkFiltered returns an error if the node did not apply the filter. Older nodes ignore unknown
// parameters.
func checkFiltered(asked, filtered bool) error {
	if asked && !filtered {
		return errors.New("the filter was not applied; the node may run an older version")
	}
	return nil
}
