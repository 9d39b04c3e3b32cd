package ledger

import (
	"context"
	"iter"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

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
	var all [1]Lookups
	_, err = l.CheckAll(ctx, []*Command{w}, all[:])
	return all[0], err
}

// CheckAll is like Check for several commands, and overlaps their reads from the object store. It
// stores the lookups of the first n commands in found, which must be as long as cmds. It returns an
// error if n is less than len(cmds).
func (l *Ledger) CheckAll(ctx context.Context, cmds []*Command, found []Lookups) (n int, err error) {
	clear(found)
	n = len(cmds)
	if slices.ContainsFunc(cmds, hasLookups) {
		n, err = l.lookUpAll(ctx, cmds, found)
	}
	for i, w := range cmds[:n] {
		unusedBelow, err := l.checkKeys(w)
		if err != nil {
			return i, err
		}
		found[i].KeysUnusedBelow = unusedBelow
	}
	return n, err
}

func hasLookups(w *Command) bool { return len(w.Checks) > 0 || command.Dependent(w.Ops) > 0 }

// lookUpVersions performs the lookups for the conditions, deletes and checks of w.
func (l *Ledger) lookUpVersions(ctx context.Context, w *Command) (Lookups, error) {
	var found [1]Lookups
	_, err := l.lookUpAll(ctx, []*Command{w}, found[:])
	return found[0], err
}

// lookUpAll is like lookUpVersions for several commands. Its results are as for CheckAll.
func (l *Ledger) lookUpAll(ctx context.Context, cmds []*Command, found []Lookups) (n int, err error) {
	defer timeline.Begin(ctx, timeline.Lookup).End()
	b := lookupBatch{ledger: l, size: l.published.Load()} // load the size before the view; see findVersion
	defer b.release()
	for ; n < len(cmds); n++ {
		found[n], err = b.start(ctx, cmds[n], n)
		if err != nil {
			l.corruption.report(err)
			break
		}
	}
	if incomplete, coldErr := b.finish(ctx); coldErr != nil {
		l.corruption.report(coldErr)
		n, err = incomplete, coldErr
	}
	clear(found[n:])
	return n, err
}

// A lookupBatch performs the lookups of several commands among the first size entries. It postpones
// the lookups that need the object store, and then overlaps them. All others start no goroutine.
type lookupBatch struct {
	ledger    *Ledger
	size      uint64
	view      *view // nil before the first lookup
	hasCold   bool  // the view has an evicted segment
	postponed []postponedLookup
}

type postponedLookup struct {
	lookupTask
	command int // index in the batch
	isDone  bool
}

func (b *lookupBatch) acquireView() (err error) {
	if b.view != nil {
		return nil
	}
	b.view, err = b.ledger.acquire()
	if err != nil {
		return err
	}
	b.hasCold = slices.ContainsFunc(b.view.tables, (*table).isCold)
	return nil
}

func (b *lookupBatch) release() {
	if b.view != nil {
		b.view.release()
	}
}

// start returns the lookups of the command with this index. They are complete only after finish.
func (b *lookupBatch) start(ctx context.Context, w *Command, index int) (Lookups, error) {
	if err := w.ValidateChecks(); err != nil {
		return Lookups{}, err
	}
	if FindCheckBeyond(w.Checks, b.size) >= 0 {
		return Lookups{}, ErrCheckBeyondEnd
	}
	n := command.Dependent(w.Ops) + len(w.Checks)
	if n == 0 || b.size == 0 {
		return Lookups{}, nil
	}
	if err := b.acquireView(); err != nil {
		return Lookups{}, err
	}
	if b.ledger.Indexes() != nil && len(w.Checks) > 0 {
		w = &Command{Ops: w.Ops, Checks: withoutIndexEntries(w.Checks)}
	}
	found := Lookups{Size: b.size, Newest: make([]Lookup, n)}
	for range command.CountBalances(w.Ops) {
		found.Balances = append(found.Balances, command.Balance{})
	}
	for task := range tasksOf(w, found) {
		isDone, err := b.findLocally(ctx, &task)
		if err != nil {
			return Lookups{}, err
		}
		if !isDone {
			b.postponed = append(b.postponed, postponedLookup{lookupTask: task, command: index})
		}
	}
	return found, nil
}

// findLocally performs a lookup, unless it may need the object store.
func (b *lookupBatch) findLocally(ctx context.Context, task *lookupTask) (isDone bool, _ error) {
	c := &task.subject
	isRecentRange := c.IsRange && c.Condition.Seqs[0] >= b.view.active.First()
	if !b.hasCold || isRecentRange {
		return true, b.view.findOne(ctx, task, b.size)
	}
	if err := ctx.Err(); err != nil || c.IsRange {
		return false, err
	}
	e, err := b.view.getWith(c.Key, b.size-1, sstable.GetOptions{LeaveLarge: true, CachedOnly: true})
	if err == sstable.ErrNotCached {
		return false, nil
	}
	if err != nil || e == nil {
		return true, err
	}
	task.setResult(typedVersion{Lookup{Exists: true, Live: e.Op == tlog.OpPut, Seq: e.Seq}, e.ContentType, e.Value})
	return true, nil
}

// finish performs the postponed lookups. With an error, it returns the first command that lacks one.
// That command must not be proposed, because a missing result looks like an absent key.
func (b *lookupBatch) finish(ctx context.Context) (incomplete int, _ error) {
	if len(b.postponed) == 0 {
		return 0, nil
	}
	defer timeline.Begin(ctx, timeline.ObjectStore).End()
	tasks, v, size := b.postponed, b.view, b.size // keeps b off the heap
	s := b.ledger.segments
	err := s.runTasks(len(tasks), min(len(tasks), MaxOverlap), s.lookups, func(i int) error {
		err := v.findOne(ctx, &tasks[i].lookupTask, size)
		tasks[i].isDone = err == nil
		return err
	})
	for i := range tasks {
		if !tasks[i].isDone {
			return tasks[i].command, s.unlessClosed(err)
		}
	}
	return 0, nil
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

func (task *lookupTask) setResult(x typedVersion) {
	*task.newest = x.Lookup
	if task.balance != nil {
		*task.balance = x.balance()
	}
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

func (v *view) findOne(ctx context.Context, task *lookupTask, size uint64) (err error) {
	if err := ctx.Err(); err != nil {
		return err
	}
	if task.subject.IsRange {
		*task.newest, err = v.findChange(ctx, &task.subject, size)
		return err
	}
	x, err := v.newestTypedVersion(task.subject.Key, 0, size-1)
	task.setResult(x)
	return err
}
