package reconcile

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"math/big"
	"slices"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/integer"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// lookupConcurrency is the number of concurrent key lookups.
const lookupConcurrency = 16

// State describes how an entry of the tail relates to the ledger.
type State string

// The states.
const (
	Missing    State = "missing"    // not in the ledger, and its key has not been written since
	Conflict   State = "conflict"   // not in the ledger, which has a newer version of a key that its batch wrote or read
	Uncertain  State = "uncertain"  // like Missing, but the tail does not record what its write has read
	Appended   State = "appended"   // appended by this run
	Reconciled State = "reconciled" // appended by an earlier run
	Retried    State = "retried"    // its client repeated it after the failover; never appended
	Declined   State = "declined"   // its client repeated it, and got a final rejection; never appended
	// a later write of any tail has replaced one of its keys, and that write was retried; never appended
	Superseded State = "superseded"
	// a delete of a key that is not live; this run appended only its companion
	Void      State = "void"
	KeyChange State = "key_change" // an access key or signing key change; never appended
	// an index was added or dropped; never appended
	IndexChange State = "index_change"
	// a subject was erased, or its legal hold or that of a tenant was changed; never appended
	SubjectChange State = "subject_change"
	// values have expired, or expiry has closed a period or was resumed; never appended
	Expiry State = "expiry"
	// an unencrypted put of a key that has since been given a subject; never appended
	SubjectConflict State = "subject_conflict"
	// its batch would replace a balance or a transfer's record that the lost region did not have; never appended
	BalanceConflict State = "balance_conflict"
	Reserved        State = "reserved" // any other entry under the reserved prefix or Prefix; never appended
)

// Row is an entry of the tail and its state relative to the ledger.
type Row struct {
	Origin
	Value   []byte             `json:"-"`
	State   State              `json:"state"`
	Index   string             `json:"index,omitempty"`      // the name of the index of an IndexChange
	Subject *erasure.SubjectID `json:"subject_id,omitempty"` // of a SubjectChange or an Expiry, whose Value is the status
	// the key's newest version, without its value, if a client wrote it after the histories diverged
	Since *client.Entry `json:"since,omitempty"`
	// the content of a transfer's record, unless its write has been appended or retried
	Transfer *Transfer `json:"transfer,omitempty"`

	// The remaining fields are set only for a BalanceConflict.
	Batch          *uint64 `json:"batch,omitempty"`           // the seq of the write's first row
	IdempotencyKey string  `json:"idempotency_key,omitempty"` // derived from the write, if it had none
	Amount         string  `json:"amount,omitempty"`          // of an add
}

func (r *Row) isPending() bool {
	return r.State == Missing || r.State == Conflict || r.State == Uncertain
}

func (r *Row) isPlainPut() bool { return r.Op == client.OpPut && !erasure.IsEnvelope(r.ContentType) }

// isMoney reports whether the row, or the version of key that it would replace, is a balance or a
// transfer's record.
func (r *Row) isMoney(key *keyState) bool {
	return key.isMoney || isMoneyType(r.ContentType)
}

// isMoneyType reports whether a value with this content type is valid only on top of the version that
// its writer saw. A balance would otherwise undo payments, and a record would give its id two outcomes.
func isMoneyType(contentType string) bool {
	return integer.IsBalance(contentType) || contentType == integer.TransferContentType
}

// Counts holds the number of rows in each state.
type Counts map[State]uint64

// A pass is one run over a tail.
type pass struct {
	*Tail
	planner *planner
	retries *retryFinder
	linked  []*retryFinder // for the tails of other failovers
}

func (t *Tail) newPass(ctx context.Context, choice Choice) (p *pass, err error) {
	p = &pass{Tail: t, planner: newPlanner(t.newReadSet(t.IgnoresUnknownReads || choice == All))}
	for _, e := range t.earlier {
		maps.Copy(p.planner.held, e.held)
	}
	for key, position := range p.planner.held {
		p.planner.reads.markStale(key, position+1)
	}
	t.held = p.planner.held
	if p.retries, err = t.newRetryFinder(ctx, p.planner, nil); err != nil {
		return nil, err
	}
	for _, other := range slices.Concat(t.earlier, t.later) {
		f, err := other.newRetryFinder(ctx, p.planner, p.retries)
		if err != nil {
			return nil, err
		}
		p.linked = append(p.linked, f)
	}
	return p, nil
}

// Show visits every row without modifying the ledger.
func (t *Tail) Show(ctx context.Context, visit func(*Row) error) (Counts, error) {
	p, err := t.newPass(ctx, None)
	if err != nil {
		return nil, err
	}
	return t.walkRows(ctx, visit, func(window []*write) error {
		_, err := p.refreshStates(ctx, window)
		return err
	})
}

// walkRows calls work to determine the states of each window's rows, then visits and counts them.
func (t *Tail) walkRows(ctx context.Context, visit func(*Row) error, work func([]*write) error) (Counts, error) {
	counts, amounts := Counts{}, amountFinder{t, map[string]*big.Int{}}
	deferred := deferredAccounts{}
	return counts, t.forEachWindow(func(window []*write) error {
		if err := work(window); err != nil {
			return err
		}
		for _, w := range window {
			if err := amounts.describe(ctx, w); err != nil {
				return err
			}
			describeTransfers(w, deferred)
			for _, r := range w.rows {
				counts[r.State]++
				if err := visit(r); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// refreshStates updates the states of the pending writes and returns the states of their keys.
func (p *pass) refreshStates(ctx context.Context, window []*write) (map[string]*keyState, error) {
	if err := p.markReconciled(ctx, window); err != nil {
		return nil, err
	}
	if len(p.earlier) > 0 {
		p.planner.noteReconciled(window)
	}
	window = slices.DeleteFunc(slices.Clone(window), func(w *write) bool { return !w.isPending() })
	keys, names := map[string]*keyState{}, []string{}
	for _, w := range window {
		for _, r := range w.rows {
			if keys[r.Key()] == nil {
				keys[r.Key()], names = new(keyState), append(names, r.Key())
			}
		}
	}
	if err := forEachConcurrently(len(names), func(i int) (err error) {
		*keys[names[i]], err = p.lookUp(ctx, names[i])
		return err
	}); err != nil {
		return nil, err
	}
	if err := p.scanReads(ctx); err != nil {
		return nil, err
	}
	// Refresh after the key lookups, so that a client's retry is either found here or makes a
	// condition of the append fail.
	for _, f := range append([]*retryFinder{p.retries}, p.linked...) {
		if err := f.refresh(ctx); err != nil {
			return nil, err
		}
	}
	for _, w := range window {
		w.setState(p.planner.classify(w, keys))
		for _, r := range w.rows {
			key := keys[r.Key()]
			envelope, isEncrypted := erasure.ParseEnvelope(r.ContentType)
			key.isEncryptedInTail = key.isEncryptedInTail || isEncrypted
			r.Since = key.since
			if r.State != Missing || (isEncrypted && p.planner.reads.isErased(envelope.Key)) {
				p.planner.reads.markStale(r.Key(), w.position+1)
			}
		}
	}
	return keys, nil
}

// markReconciled finds the writes that have a companion.
func (t *Tail) markReconciled(ctx context.Context, window []*write) error {
	done := map[string]bool{}
	for _, n := range t.keyspaces {
		span := client.RangeOptions{Start: n.seqKey(window[0].seq()), End: n.seqKey(window[len(window)-1].seq() + 1), KeysOnly: true}
		for e, err := range t.client.Range(ctx, span) {
			if err != nil {
				return err
			}
			done[string(t.names)+strings.TrimPrefix(e.Key, string(n))] = true
		}
	}
	for _, w := range window {
		isDone := done[t.names.companionKey(&w.rows[0].Origin)]
		if w.isPending() && !isDone && len(w.carried) > 0 {
			got, err := loadJSON(ctx, t.client, w.carried[0].Key, new(companion))
			isDone = got != nil
			if err != nil {
				return err
			}
		}
		if w.isPending() && isDone {
			for _, r := range w.rows {
				r.State, r.Since = Reconciled, nil
			}
		}
	}
	return nil
}

// forEachConcurrently calls do with each index below n, and returns the first error.
func forEachConcurrently(n int, do func(i int) error) error {
	errs, turns := make([]error, n), make(chan struct{}, lookupConcurrency)
	var running sync.WaitGroup
	for i := range n {
		turns <- struct{}{}
		running.Go(func() {
			errs[i] = do(i)
			<-turns
		})
	}
	running.Wait()
	return cmp.Or(errs...)
}

func (t *Tail) lookUp(ctx context.Context, key string) (keyState, error) {
	newest, err := firstEntry(t.client.History(ctx, key, client.HistoryOptions{Limit: 1}))
	if newest == nil {
		return keyState{}, err
	}
	state := keyState{live: newest.Op == client.OpPut, next: newest.Seq + 1, isMoney: isMoneyType(newest.ContentType)}
	if state.hasSubject, err = t.hasSubject(ctx, newest); err != nil || newest.Seq < t.Common {
		return state, err
	}
	c, err := t.companionOf(ctx, newest, []keyspace{t.names})
	if err == nil && c == nil && len(t.earlier) > 0 {
		// The tail's own keyspace has no companion, so any that is found belongs to an earlier tail.
		c, err = t.companionOf(ctx, newest, t.precedingKeyspaces())
		if c != nil {
			state.leafInOtherTail = c.LeafHash
		}
	}
	if c == nil || c.Conflict {
		state.since = newest
	}
	return state, err
}

// hasSubject reports whether the last put of a key is encrypted, given its newest version.
func (t *Tail) hasSubject(ctx context.Context, version *client.Entry) (_ bool, err error) {
	for version != nil && version.Op == client.OpDelete {
		version, err = firstEntry(t.client.History(ctx, version.Key, client.HistoryOptions{Before: &version.Seq, Limit: 1}))
	}
	return version != nil && version.SubjectID != "", err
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
