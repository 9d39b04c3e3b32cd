package reconcile

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"math/big"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// This file compares a tail, the unreplicated writes of a lost region, with the surviving ledger. It
// takes one window of consecutive writes at a time, and collects three facts from the ledger:
//
//  1. Which writes an earlier run has appended. Such a write has a companion, an entry that records
//     where the write came from.
//  2. Which keys have changed since the two histories diverged.
//  3. Which writes their clients have repeated after the failover.
//
// From these facts, the planner derives the State of each write. Nothing here modifies the ledger.

// lookupConcurrency is the number of concurrent key lookups.
const lookupConcurrency = 16

// State describes how an entry of the tail relates to the ledger.
type State string

// The states of a pending entry, which a run may still append.
const (
	// Missing is not in the ledger, and its key has not been written since.
	Missing State = "missing"
	// Conflict is not in the ledger, which has a newer version of a key that its batch wrote or read.
	Conflict State = "conflict"
	// Uncertain is like Missing, but the tail does not record what its write has read.
	Uncertain State = "uncertain"
)

// The states of an entry that a run has handled.
const (
	// Appended was appended by this run.
	Appended State = "appended"
	// Reconciled was appended by an earlier run.
	Reconciled State = "reconciled"
	// Void deletes a key that is not live, so this run appended only its companion.
	Void State = "void"
)

// The states of an entry that is never appended.
const (
	// Retried was repeated by its client after the failover.
	Retried State = "retried"
	// Declined was repeated by its client, which got a final rejection.
	Declined State = "declined"
	// Superseded had one of its keys replaced by a later write of any tail, and that write was retried.
	Superseded State = "superseded"
	// KeyChange changes an access key or a signing key.
	KeyChange State = "key_change"
	// IndexChange adds or drops an index.
	IndexChange State = "index_change"
	// RulesChange sets or drops the rules of a book.
	RulesChange State = "rules_change"
	// RuleViolated is in a batch that the ledger's account rules have rejected. The next run tries it again.
	RuleViolated State = "rule_violated"
	// SubjectChange erases a subject, or changes the legal hold of a subject or a tenant.
	SubjectChange State = "subject_change"
	// Expiry records that values have expired, or that expiry has closed a period or was resumed.
	Expiry State = "expiry"
	// SubjectConflict is an unencrypted put of a key that has since been given a subject.
	SubjectConflict State = "subject_conflict"
	// BalanceConflict is in a batch that would replace a balance or a transfer's record that the lost
	// region did not have.
	BalanceConflict State = "balance_conflict"
	// Reserved is any other entry under the reserved prefix or Prefix.
	Reserved State = "reserved"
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
	// set if the row has changed the terms of an account
	Terms *TermsChange `json:"terms_change,omitempty"`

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

// newPass prepares a run that continues from the runs over the tails of earlier failovers.
func (t *Tail) newPass(ctx context.Context, choice Choice) (*pass, error) {
	ignoresUnknownReads := t.IgnoresUnknownReads || choice == All
	planner := newPlanner(t.newReadSet(ignoresUnknownReads))
	// A write that an earlier tail holds back also holds back the later writes that use its key.
	for _, earlier := range t.earlier {
		maps.Copy(planner.held, earlier.held)
	}
	for key, position := range planner.held {
		planner.reads.markStale(key, position+1)
	}
	t.held = planner.held // for the runs over later tails

	var err error
	planner.books, err = loadBooks(ctx, t.client)
	if err != nil {
		return nil, err
	}

	retries, err := t.newRetryFinder(ctx, planner, nil)
	if err != nil {
		return nil, err
	}
	p := &pass{Tail: t, planner: planner, retries: retries}
	for _, other := range slices.Concat(t.earlier, t.later) {
		finder, err := other.newRetryFinder(ctx, planner, retries)
		if err != nil {
			return nil, err
		}
		p.linked = append(p.linked, finder)
	}
	return p, nil
}

// Show visits every row without modifying the ledger.
func (t *Tail) Show(ctx context.Context, visit func(*Row) error) (Counts, error) {
	p, err := t.newPass(ctx, None)
	if err != nil {
		return nil, err
	}
	return p.walkRows(ctx, visit, func(window []*write) error {
		_, err := p.refreshStates(ctx, window)
		return err
	})
}

// walkRows calls setStates for each window, and then visits and counts the window's rows.
func (p *pass) walkRows(ctx context.Context, visit func(*Row) error, setStates func([]*write) error) (Counts, error) {
	counts := Counts{}
	amounts := amountFinder{tail: p.Tail, balances: map[string]*big.Int{}}
	changes := newTermsFinder(p.Tail, p.planner.books)
	deferred := deferredAccounts{}
	err := p.forEachWindow(func(window []*write) error {
		if err := setStates(window); err != nil {
			return err
		}
		for _, w := range window {
			if err := amounts.describe(ctx, w); err != nil {
				return err
			}
			if err := changes.describe(ctx, w); err != nil {
				return err
			}
			describeTransfers(w, p.planner.books, deferred)
			for _, r := range w.rows {
				counts[r.State]++
				if err := visit(r); err != nil {
					return err
				}
			}
		}
		return nil
	})
	return counts, err
}

// refreshStates updates the states of the pending writes and returns the states of their keys.
func (p *pass) refreshStates(ctx context.Context, window []*write) (map[string]*keyState, error) {
	if err := p.markReconciled(ctx, window); err != nil {
		return nil, err
	}
	if len(p.earlier) > 0 {
		p.planner.noteReconciled(window)
	}
	pending := slices.DeleteFunc(slices.Clone(window), func(w *write) bool { return !w.isPending() })
	keys, err := p.lookUpKeys(ctx, pending)
	if err != nil {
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
	for _, w := range pending {
		p.classifyWrite(w, keys)
	}
	return keys, nil
}

// classifyWrite sets the state of w, and records how w affects the writes after it.
func (p *pass) classifyWrite(w *write, keys map[string]*keyState) {
	w.setState(p.planner.classify(w, keys))
	for _, r := range w.rows {
		key := keys[r.Key()]
		r.Since = key.since
		envelope, isEncrypted := erasure.ParseEnvelope(r.ContentType)
		if isEncrypted {
			key.isEncryptedInTail = true
		}
		isErased := isEncrypted && p.planner.reads.isErased(envelope.Key)
		if r.State != Missing || isErased {
			// A later write that has read this row relied on a value that the ledger may never show.
			p.planner.reads.markStale(r.Key(), w.position+1)
		}
	}
}

// markReconciled gives the state Reconciled to the pending writes that have a companion.
func (t *Tail) markReconciled(ctx context.Context, window []*write) error {
	companions, err := t.listCompanions(ctx, window)
	if err != nil {
		return err
	}
	for _, w := range window {
		if !w.isPending() {
			continue
		}
		hasCompanion := companions[t.names.companionKey(&w.rows[0].Origin)]
		if !hasCompanion && len(w.carried) > 0 {
			// The lost region had itself appended w from another tail, and the ledger may have done so too.
			stored, err := loadJSON(ctx, t.client, w.carried[0].Key, new(companion))
			if err != nil {
				return err
			}
			hasCompanion = stored != nil
		}
		if !hasCompanion {
			continue
		}
		for _, r := range w.rows {
			r.State = Reconciled
			r.Since = nil
		}
	}
	return nil
}

// listCompanions returns the keys of the companions in the window's range of seqs. It searches the
// keyspaces of all former clusters, and spells each key as in the tail's own keyspace.
func (t *Tail) listCompanions(ctx context.Context, window []*write) (map[string]bool, error) {
	firstSeq := window[0].seq()
	lastSeq := window[len(window)-1].seq()
	companions := map[string]bool{}
	for _, space := range t.keyspaces {
		span := client.RangeOptions{Start: space.seqKey(firstSeq), End: space.seqKey(lastSeq + 1), KeysOnly: true}
		for entry, err := range t.client.Range(ctx, span) {
			if err != nil {
				return nil, err
			}
			suffix := strings.TrimPrefix(entry.Key, string(space))
			companions[string(t.names)+suffix] = true
		}
	}
	return companions, nil
}

// lookUpKeys returns the ledger's state of every key that the writes change.
func (t *Tail) lookUpKeys(ctx context.Context, writes []*write) (map[string]*keyState, error) {
	// The map is complete before the lookups start, so they need no lock.
	states := map[string]*keyState{}
	var keys []string
	for _, w := range writes {
		for _, r := range w.rows {
			if key := r.Key(); states[key] == nil {
				states[key] = new(keyState)
				keys = append(keys, key)
			}
		}
	}
	err := forEachConcurrently(len(keys), func(i int) error {
		state, err := t.lookUp(ctx, keys[i])
		*states[keys[i]] = state
		return err
	})
	return states, err
}

// forEachConcurrently calls do with each index below n, even after a call has failed. It returns the
// error of the lowest index, and not the earliest one, so that the error does not depend on timing.
func forEachConcurrently(n int, do func(i int) error) error {
	errs := make([]error, n)
	var group errgroup.Group
	group.SetLimit(lookupConcurrency)
	for i := range n {
		group.Go(func() error {
			errs[i] = do(i)
			return nil
		})
	}
	_ = group.Wait() // errs has the errors
	return cmp.Or(errs...)
}

// lookUp returns the ledger's state of a key, which is the zero value if the key was never written.
func (t *Tail) lookUp(ctx context.Context, key string) (keyState, error) {
	newest, err := firstEntry(t.client.History(ctx, key, client.HistoryOptions{Limit: 1}))
	if err != nil || newest == nil {
		return keyState{}, err
	}
	state := keyState{live: newest.Op == client.OpPut, next: newest.Seq + 1, isMoney: isMoneyType(newest.ContentType)}
	state.hasSubject, err = t.hasSubject(ctx, newest)
	if err != nil {
		return keyState{}, err
	}
	if newest.Seq < t.Common {
		// The lost region had this version too.
		return state, nil
	}
	source, err := t.companionOf(ctx, newest, []keyspace{t.names})
	if err != nil {
		return keyState{}, err
	}
	if source == nil && len(t.earlier) > 0 {
		// The tail's own keyspace has no companion, so any that is found belongs to an earlier tail.
		source, err = t.companionOf(ctx, newest, t.precedingKeyspaces())
		if err != nil {
			return keyState{}, err
		}
		if source != nil {
			state.leafInOtherTail = source.LeafHash
		}
	}
	// A version without a companion is a client's. One that was appended despite a conflict passes that
	// conflict on to the key's later writes.
	if source == nil || source.Conflict {
		state.since = newest
	}
	return state, nil
}

// hasSubject reports whether the last put of a key is encrypted, given its newest version.
func (t *Tail) hasSubject(ctx context.Context, version *client.Entry) (bool, error) {
	for version != nil && version.Op == client.OpDelete {
		previous, err := firstEntry(t.client.History(ctx, version.Key, client.HistoryOptions{Before: &version.Seq, Limit: 1}))
		if err != nil {
			return false, err
		}
		version = previous
	}
	return version != nil && version.SubjectID != "", nil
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
