package ledger

import (
	"context"
	"iter"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/ledger/command"
)

// maxColdLookups limits the concurrent key lookups for one command when lookups may go to the
// object store.
const maxColdLookups = 16

// Check looks up the keys and idempotency keys that a command's outcome depends on, for
// command.EncodeIndexed.
//
// Corruption or an unavailable object store is thus detected before the command is replicated, and
// only its client sees the error. A command that depends on no key has no lookups. Check does not
// predict the outcome, because other commands may be applied first.
//
// It returns a *vfs.CorruptError, a *ColdError if the object store cannot be read, the context's
// error, ErrCheckBeyondEnd, ErrClosed, ErrRebuilding or an I/O error.
func (l *Ledger) Check(ctx context.Context, w *Command) (found Lookups, err error) {
	if len(w.Checks) > 0 || command.Dependent(w.Ops) > 0 {
		found, err = l.lookUpVersions(ctx, w)
	}
	if err == nil {
		found.KeysUnusedBelow, err = l.checkKeys(w)
	}
	return found, err
}

// lookUpVersions performs the lookups for the conditions, deletes and checks of w.
func (l *Ledger) lookUpVersions(ctx context.Context, w *Command) (Lookups, error) {
	n := command.Dependent(w.Ops) + len(w.Checks)
	size := l.published.Load() // load the size before the view; see findVersion
	if err := w.ValidateChecks(); err != nil {
		return Lookups{}, err
	}
	if FindCheckBeyond(w.Checks, size) >= 0 {
		return Lookups{}, ErrCheckBeyondEnd
	}
	if n == 0 || size == 0 {
		return Lookups{}, nil
	}
	v, err := l.acquire()
	if err != nil {
		return Lookups{}, err
	}
	defer v.release()
	if l.Indexes() != nil && len(w.Checks) > 0 {
		w = &Command{Ops: w.Ops, Checks: withoutIndexEntries(w.Checks)}
	}
	found := Lookups{Size: size, Newest: make([]Lookup, n)}
	for range command.CountBalances(w.Ops) {
		found.Balances = append(found.Balances, command.Balance{})
	}
	if !l.opts.Manual && n > 1 && slices.ContainsFunc(v.tables, (*table).isCold) {
		err = v.findConcurrently(ctx, w, found)
	} else {
		err = v.findEach(ctx, w, found)
	}
	if err != nil {
		l.corruption.report(err)
		return Lookups{}, err
	}
	return found, nil
}

// FindCheckBeyond returns the index of the first check that requires a key or range to be unchanged
// since a point beyond the first size entries, or -1. Such a check would ignore changes.
func FindCheckBeyond(checks []Check, size uint64) int {
	return slices.IndexFunc(checks, func(c Check) bool {
		return c.Condition.Kind == IfUnchanged && c.Condition.Seqs[0] > size
	})
}

// A lookupTask is the key or range of one lookup, and the destination of its results.
type lookupTask struct {
	subject Check
	newest  *Lookup
	balance *command.Balance // only for an op that reads a balance
}

// tasksOf yields the lookups that fill found for w.
func tasksOf(w *Command, found Lookups) iter.Seq[lookupTask] {
	return func(yield func(lookupTask) bool) {
		n, balances := 0, 0
		for i := range w.Ops {
			op := &w.Ops[i]
			if !op.DependsOnKey() {
				continue
			}
			task := lookupTask{subject: Check{Key: op.Key}, newest: &found.Newest[n]}
			n++
			if op.ReadsBalance() {
				task.balance = &found.Balances[balances]
				balances++
			}
			if !yield(task) {
				return
			}
		}
		for i, c := range w.Checks {
			if !yield(lookupTask{subject: c, newest: &found.Newest[n+i]}) {
				return
			}
		}
	}
}

// findEach performs the lookups for w sequentially.
func (v *view) findEach(ctx context.Context, w *Command, found Lookups) error {
	for task := range tasksOf(w, found) {
		if err := v.findOne(ctx, &task, found.Size); err != nil {
			return err
		}
	}
	return nil
}

// findConcurrently is like findEach but runs several lookups concurrently, because each may need an
// object store request.
func (v *view) findConcurrently(ctx context.Context, w *Command, found Lookups) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxColdLookups)
	for task := range tasksOf(w, found) {
		group.Go(func() error { return v.findOne(ctx, &task, found.Size) })
	}
	return group.Wait()
}

func (v *view) findOne(ctx context.Context, task *lookupTask, size uint64) (err error) {
	if err := ctx.Err(); err != nil {
		return err
	}
	if task.subject.IsRange {
		*task.newest, err = v.findChange(ctx, &task.subject, size)
		return err
	}
	x, err := v.newestTypedVersion(task.subject.Key, 0, size-1)
	*task.newest = x.Lookup
	if task.balance != nil {
		*task.balance = x.balance()
	}
	return err
}
