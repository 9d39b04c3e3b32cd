package client

import (
	"errors"
	"fmt"
	"iter"
	"time"
)

// Filter has the server leave entries out of a list. All that is set must hold. That nothing else is left out cannot be proven: with
// Options.Verifiers a list with a Filter is ErrUnprovable.
type Filter struct {
	From, To time.Time // written at or after From, and before To
	Op       Op
	// Where are fields that JSON values must have, each as a path with dots, a colon and a value: "user.id:42".
	Where []string
}

var errFiltered = fmt.Errorf("%w: what a filter leaves out is not shown", ErrUnprovable)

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

// set says whether the filter has a condition.
func (f *Filter) set() bool {
	return f != nil && (!f.From.IsZero() || !f.To.IsZero() || f.Op != "" || len(f.Where) > 0)
}

func (o *EntriesOptions) filtered() bool { return o.Prefix != "" || o.Filter.set() }

func failedList(err error) iter.Seq2[*Entry, error] {
	return func(yield func(*Entry, error) bool) { yield(nil, err) }
}

// checkFiltered refuses the list of an older node, which ignores parameters that it does not know.
func checkFiltered(asked, filtered bool) error {
	if asked && !filtered {
		return errors.New("the filter was not applied; the node may run an older version")
	}
	return nil
}
