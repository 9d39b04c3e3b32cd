package reconcile

import (
	"cmp"
	"context"
	"iter"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/client"
)

// lookups is how many keys are looked up at a time.
const lookups = 16

// State is how an entry of the tail stands to the ledger.
type State string

// The states.
const (
	Missing    State = "missing"    // the ledger lacks it, and nobody has written its key since
	Conflict   State = "conflict"   // the ledger lacks it, and has a newer version of its key
	Appended   State = "appended"   // by this run
	Reconciled State = "reconciled" // by an earlier run
	Void       State = "void"       // a delete of a key that is not live; this run has appended its companion alone
	KeyChange  State = "key_change" // a change of an access key or of the signing key, which is never appended
	Reserved   State = "reserved"   // another entry below the reserved prefix, which is never appended
)

// Row is an entry of the tail beside what was written since.
type Row struct {
	Origin
	Value []byte        `json:"-"`
	State State         `json:"state"`
	Since *client.Entry `json:"since,omitempty"` // in a conflict the key's newest version, without its value
}

func (r *Row) open() bool { return r.State == Missing || r.State == Conflict }

// Counts are the numbers of rows by state.
type Counts map[State]uint64

// keyState is what the ledger has of a key.
type keyState struct {
	live  bool
	next  uint64        // no version has this seq or a higher one
	since *client.Entry // the newest version, if a client has written the key since the histories parted
}

// Show visits every row, and changes nothing.
func (t *Tail) Show(ctx context.Context, visit func(*Row) error) (Counts, error) {
	return t.walk(visit, func(rows []*Row) error {
		_, err := t.compare(ctx, rows)
		return err
	})
}

// walk has work settle the states of each window, and then visits and counts its rows.
func (t *Tail) walk(visit func(*Row) error, work func([]*Row) error) (Counts, error) {
	counts := Counts{}
	return counts, t.windows(func(rows []*Row) error {
		err := work(rows)
		for i := 0; err == nil && i < len(rows); i++ {
			counts[rows[i].State]++
			err = visit(rows[i])
		}
		return err
	})
}

// compare brings the states of the open rows up to date, and returns those of their keys.
func (t *Tail) compare(ctx context.Context, rows []*Row) (map[string]*keyState, error) {
	done := map[string]bool{}
	span := client.RangeOptions{Start: t.names.from(rows[0].Seq), End: t.names.from(rows[len(rows)-1].Seq + 1), KeysOnly: true}
	for e, err := range t.client.Range(ctx, span) {
		if err != nil {
			return nil, err
		}
		done[e.Key] = true
	}
	keys, errs, turns := map[string]*keyState{}, make([]error, len(rows)), make(chan struct{}, lookups)
	var asked sync.WaitGroup
	for i, r := range rows {
		if r.open() && done[t.names.companion(&r.Origin)] {
			r.State, r.Since = Reconciled, nil
		}
		if !r.open() || keys[r.Key()] != nil {
			continue
		}
		state := new(keyState)
		keys[r.Key()] = state
		turns <- struct{}{}
		asked.Go(func() {
			*state, errs[i] = t.lookUp(ctx, r.Key())
			<-turns
		})
	}
	asked.Wait()
	for _, r := range rows {
		if r.open() && keys[r.Key()].since != nil {
			r.State, r.Since = Conflict, keys[r.Key()].since
		}
	}
	return keys, cmp.Or(errs...)
}

func (t *Tail) lookUp(ctx context.Context, key string) (keyState, error) {
	newest, err := first(t.client.History(ctx, key, client.HistoryOptions{Limit: 1}))
	if newest == nil {
		return keyState{}, err
	}
	state := keyState{live: newest.Op == client.OpPut, next: newest.Seq + 1}
	if newest.Seq < t.Common {
		return state, nil
	}
	c, err := t.companionOf(ctx, newest)
	if c == nil || c.Conflict {
		state.since = newest
	}
	return state, err
}

// companionOf is nil for a version that a client has written.
func (t *Tail) companionOf(ctx context.Context, version *client.Entry) (*companion, error) {
	behind, err := first(t.client.Entries(ctx, client.EntriesOptions{From: version.Seq + 1, Limit: 1, KeysOnly: true}))
	if err != nil {
		return nil, err
	}
	if behind != nil && strings.HasPrefix(behind.Key, t.names.companions()) {
		c := new(companion)
		if got, err := t.load(ctx, behind.Key, c); err != nil || got != nil && !c.Void && c.Version == nil && c.Key() == version.Key {
			return c, err
		}
	}
	c := new(companion)
	if got, err := t.load(ctx, t.names.version(version.Seq), c); got == nil {
		return nil, err
	}
	return c, nil
}

// first is nil for an empty list, and for the history of a key that was never written.
func first(list iter.Seq2[*client.Entry, error]) (*client.Entry, error) {
	for e, err := range list {
		if !client.IsCode(err, client.CodeKeyNotFound) {
			return e, err
		}
	}
	return nil, nil
}
