package reconcile

import (
	"cmp"
	"context"
	"iter"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/client"
)

// lookupConcurrency is the number of concurrent key lookups.
const lookupConcurrency = 16

// State describes how an entry of the tail relates to the ledger.
type State string

// The states.
const (
	Missing    State = "missing"    // not in the ledger, and its key has not been written since
	Conflict   State = "conflict"   // not in the ledger, which has a newer version of its key
	Appended   State = "appended"   // appended by this run
	Reconciled State = "reconciled" // appended by an earlier run
	// a delete of a key that is not live; this run appended only its companion
	Void      State = "void"
	KeyChange State = "key_change" // an access key or signing key change; never appended
	Reserved  State = "reserved"   // any other entry under the reserved prefix; never appended
)

// Row is an entry of the tail and its state relative to the ledger.
type Row struct {
	Origin
	Value []byte `json:"-"`
	State State  `json:"state"`
	// for a conflict, the key's newest version, without its value
	Since *client.Entry `json:"since,omitempty"`
}

func (r *Row) isPending() bool { return r.State == Missing || r.State == Conflict }

// Counts holds the number of rows in each state.
type Counts map[State]uint64

// keyState is the state of a key in the ledger.
type keyState struct {
	live  bool
	next  uint64        // all versions have a lower seq
	since *client.Entry // the newest version, if a client wrote the key after the histories diverged
}

// Show visits every row without modifying the ledger.
func (t *Tail) Show(ctx context.Context, visit func(*Row) error) (Counts, error) {
	return t.walkRows(visit, func(rows []*Row) error {
		_, err := t.refreshStates(ctx, rows)
		return err
	})
}

// walkRows calls work to determine the states of each window's rows, then visits and counts them.
func (t *Tail) walkRows(visit func(*Row) error, work func([]*Row) error) (Counts, error) {
	counts := Counts{}
	return counts, t.forEachWindow(func(rows []*Row) error {
		err := work(rows)
		for i := 0; err == nil && i < len(rows); i++ {
			counts[rows[i].State]++
			err = visit(rows[i])
		}
		return err
	})
}

// refreshStates updates the states of the pending rows and returns the states of their keys.
func (t *Tail) refreshStates(ctx context.Context, rows []*Row) (map[string]*keyState, error) {
	done := map[string]bool{}
	span := client.RangeOptions{Start: t.names.seqKey(rows[0].Seq), End: t.names.seqKey(rows[len(rows)-1].Seq + 1), KeysOnly: true}
	for e, err := range t.client.Range(ctx, span) {
		if err != nil {
			return nil, err
		}
		done[e.Key] = true
	}
	keys, errs, turns := map[string]*keyState{}, make([]error, len(rows)), make(chan struct{}, lookupConcurrency)
	var asked sync.WaitGroup
	for i, r := range rows {
		if r.isPending() && done[t.names.companionKey(&r.Origin)] {
			r.State, r.Since = Reconciled, nil
		}
		if !r.isPending() || keys[r.Key()] != nil {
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
		if r.isPending() && keys[r.Key()].since != nil {
			r.State, r.Since = Conflict, keys[r.Key()].since
		}
	}
	return keys, cmp.Or(errs...)
}

func (t *Tail) lookUp(ctx context.Context, key string) (keyState, error) {
	newest, err := firstEntry(t.client.History(ctx, key, client.HistoryOptions{Limit: 1}))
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

// companionOf returns the companion of an appended version, or nil if a client wrote the version.
func (t *Tail) companionOf(ctx context.Context, version *client.Entry) (*companion, error) {
	behind, err := firstEntry(t.client.Entries(ctx, client.EntriesOptions{From: version.Seq + 1, Limit: 1, KeysOnly: true}))
	if err != nil {
		return nil, err
	}
	if behind != nil && strings.HasPrefix(behind.Key, t.names.companionPrefix()) {
		c := new(companion)
		if got, err := loadJSON(ctx, t.client, behind.Key, c); err != nil || got != nil && !c.Void && c.Version == nil && c.Key() == version.Key {
			return c, err
		}
	}
	c := new(companion)
	if got, err := loadJSON(ctx, t.client, t.names.versionKey(version.Seq), c); got == nil {
		return nil, err
	}
	return c, nil
}

// firstEntry returns the first entry of list, or nil if the list is empty or the key was never
// written.
func firstEntry(list iter.Seq2[*client.Entry, error]) (*client.Entry, error) {
	for e, err := range list {
		if !client.IsCode(err, client.CodeKeyNotFound) {
			return e, err
		}
	}
	return nil, nil
}
