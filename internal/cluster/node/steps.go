package node

import (
	"errors"
	"slices"
)

// A node does its work in Tick and the steps of AllSteps. In production, goroutines run them. With
// Options.Manual, the caller runs them in any order and at any time, and nothing else happens. Each
// step reports whether it did any work. Its effect depends only on the node's earlier inputs,
// Options.Now and Options.Seed. Any error other than ErrBlocked means that the node has failed (see
// Node.Err).

// A Step is a named kind of work that a node does.
type Step struct {
	Name string
	Run  func(Driver) (worked bool, err error)
}

// A StepList is a sequence of steps.
type StepList []Step

// AllSteps returns the step of every task (tasks.go). A harness names the steps that it omits, so
// that it runs a new step by default.
func AllSteps() StepList {
	var steps StepList
	for _, t := range allTasks() {
		steps = append(steps, Step{Name: t.name, Run: t.runIfStarted})
	}
	return steps
}

// Without returns the list without the named steps. It panics if the list lacks one of them.
func (l StepList) Without(names ...string) StepList {
	_, rest := l.Split(names...)
	return rest
}

// StartingWith returns the list with the named steps moved to the front, in the given order. It
// panics if the list lacks one of them.
func (l StepList) StartingWith(names ...string) StepList {
	named, rest := l.Split(names...)
	return slices.Concat(named, rest)
}

// Split returns the named steps in the given order, and the other steps. It panics if the list
// lacks one of the named steps.
func (l StepList) Split(names ...string) (named, rest StepList) {
	rest = slices.Clone(l)
	for _, name := range names {
		i := slices.IndexFunc(rest, func(s Step) bool { return s.Name == name })
		if i < 0 {
			panic("node: no step " + name)
		}
		named = append(named, rest[i])
		rest = slices.Delete(rest, i, i+1)
	}
	return named, rest
}

// Run runs each step once, and reports whether any did work. It stops at the first error.
func (l StepList) Run(n *Node) (worked bool, err error) {
	for _, s := range l {
		did, err := s.Run(n.Driver())
		worked = worked || did
		if err != nil {
			return worked, err
		}
	}
	return worked, nil
}

// ErrBlocked indicates that a step cannot proceed yet and should be retried later. The step has
// left no partial work behind. PersistStep returns it when there is no disk space or no file
// descriptor for the log. ApplyStep returns it when the memtables are full, when there is no space
// to install a snapshot, or when the outcome of a committed write depends on a segment that cannot
// be read from the object store.
var ErrBlocked = errors.New("node: cannot proceed until disk space is freed or the object store is reachable")

// Tick advances the node's logical clock by one heartbeat interval. The next Turn carries out the
// resulting work.
func (d Driver) Tick() error { return d.n.loop.tick() }

// Turn runs one step of the raft loop. It processes the inbox, proposes pending writes and
// dispatches the core's output.
func (d Driver) Turn() (worked bool, err error) { return d.n.loop.step() }

// PersistStep runs one step of the log writer. It makes the queued entries durable with a single
// sync, and then sends the messages that acknowledge them. It returns ErrBlocked if there is no
// disk space or no file descriptor.
func (d Driver) PersistStep() (worked bool, err error) { return d.n.writer.step() }

// ApplyStep runs one step of the apply loop, which applies the next batch of committed entries.
func (d Driver) ApplyStep() (worked bool, err error) { return d.n.applier.step() }

// CleanLogStep runs one step of the log cleaner, which removes obsolete log files and preallocates
// the next one.
func (d Driver) CleanLogStep() (worked bool, err error) { return d.n.cleaner.step() }

// FlushStep builds or installs the next segment. In production, the ledger's own flusher does this.
func (d Driver) FlushStep() (worked bool, err error) {
	return d.runLedgerStep(d.n.ledger.FlushStep)
}

// CompactStep removes, installs or builds the next compacted segment. In production, the ledger's
// own compactor does this.
func (d Driver) CompactStep() (worked bool, err error) {
	return d.runLedgerStep(d.n.ledger.CompactStep)
}

// runLedgerStep runs a flush or compaction step. It ignores errors, because the step is retried,
// unless they show that this replica has diverged.
func (d Driver) runLedgerStep(step func() (bool, error)) (worked bool, err error) {
	if err := d.n.Err(); err != nil {
		return false, err
	}
	worked, err = step()
	if isDiverged(err) {
		d.n.fail(err)
		return worked, err
	}
	return worked && err == nil, nil
}

// filterStep builds the next key filter or updates the key index, and downloads missing proof blocks.
func (d Driver) filterStep() (worked bool, err error) {
	return d.runStatefulStep(d.n.ledger.FilterBuilder().Step)
}

// FetchStep continues fetching the parts of a snapshot that this node is missing, if any.
func (d Driver) FetchStep() (worked bool, err error) {
	if err := d.n.Err(); err != nil {
		return false, err
	}
	worked = d.n.copier.FetchStep()
	if d.n.rebuilding.Load() {
		if done, err := d.n.finishRebuild(); done || err != nil {
			return true, err
		}
	}
	return worked, nil
}

// ServeStep serves one pending snapshot request from a peer, if there is one.
func (d Driver) ServeStep() (worked bool, err error) {
	if err := d.n.Err(); err != nil {
		return false, err
	}
	return d.n.copier.ServeStep(), nil
}

// runStatefulStep runs step unless the node has failed or has no state.
func (d Driver) runStatefulStep(step func() bool) (worked bool, err error) {
	if err := d.n.Err(); err != nil {
		return false, err
	}
	return !d.n.rebuilding.Load() && step(), nil
}

// runDaemonStep runs step unless the node has failed, has no state, or is halted by a failover.
func (d Driver) runDaemonStep(step func() bool) (worked bool, err error) {
	return d.runStatefulStep(func() bool { return !d.n.failover.Halted() && step() })
}

// SignStep does the outstanding work for the next signed checkpoint.
func (d Driver) SignStep() (worked bool, err error) {
	return d.runDaemonStep(d.n.signer.Step)
}

// TierStep starts the tier daemon's next task. With Options.Manual, it also completes the task.
func (d Driver) TierStep() (worked bool, err error) {
	return d.runDaemonStep(func() bool { return d.n.tier != nil && d.n.tier.Step() })
}

// BackfillStep proposes, on the leader, the index rows for the next documents that were written
// before their index was added.
func (d Driver) BackfillStep() (worked bool, err error) {
	return d.runDaemonStep(d.n.backfiller.step)
}

// ScrubStep verifies the next copy that is scheduled. The copy is a local file, or may be an object
// on the leader. It reads the whole copy. The rate limit determines when the next copy is read.
func (d Driver) ScrubStep() (worked bool, err error) {
	return d.runStatefulStep(d.n.scrubber.Step)
}
