package node

import "errors"

// The steps of a node are Tick, Turn, PersistStep, ApplyStep, CleanLogStep, FlushStep, CompactStep,
// FetchStep, ServeStep, SignStep, TierStep, BackfillStep and ScrubStep. In production, goroutines
// run them. With Options.Manual, the caller runs them in any order and at any time, and nothing else
// happens. Each step reports whether it did any work. Its effect depends only on the node's earlier
// inputs, Options.Now and Options.Seed. Any error other than ErrBlocked means that the node has
// failed (see Node.Err).

// ErrBlocked indicates that a step cannot proceed yet and should be retried later. The step has
// left no partial work behind. PersistStep returns it when there is no disk space or no file
// descriptor for the log. ApplyStep returns it when the memtables are full, when there is no space
// to install a snapshot, or when the outcome of a committed write depends on a segment that cannot
// be read from the object store.
var ErrBlocked = errors.New("node: cannot proceed until disk space is freed or the object store is reachable")

// Tick advances the node's logical clock by one heartbeat interval. The next Turn carries out the
// resulting work.
func (n *Node) Tick() error { return n.loop.tick() }

// Turn runs one step of the raft loop. It processes the inbox, proposes pending writes and
// dispatches the core's output.
func (n *Node) Turn() (worked bool, err error) { return n.loop.step() }

// PersistStep runs one step of the log writer. It makes the queued entries durable with a single
// sync, and then sends the messages that acknowledge them. It returns ErrBlocked if there is no
// disk space or no file descriptor.
func (n *Node) PersistStep() (worked bool, err error) { return n.writer.step() }

// ApplyStep runs one step of the apply loop, which applies the next batch of committed entries.
func (n *Node) ApplyStep() (worked bool, err error) { return n.applier.step() }

// CleanLogStep runs one step of the log cleaner, which removes obsolete log files and preallocates
// the next one.
func (n *Node) CleanLogStep() (worked bool, err error) { return n.cleaner.step() }

// FlushStep builds or installs the next segment. In production, the ledger's own flusher does this.
func (n *Node) FlushStep() (worked bool, err error) {
	if err := n.Err(); err != nil {
		return false, err
	}
	return n.runLedgerStep(n.ledger.FlushStep)
}

// CompactStep removes, installs or builds the next compacted segment. In production, the ledger's
// own compactor does this.
func (n *Node) CompactStep() (worked bool, err error) {
	if err := n.Err(); err != nil {
		return false, err
	}
	return n.runLedgerStep(n.ledger.CompactStep)
}

// runLedgerStep runs a flush or compaction step. It ignores errors, because the step is retried,
// unless they show that this replica has diverged.
func (n *Node) runLedgerStep(step func() (bool, error)) (worked bool, err error) {
	worked, err = step()
	if isDiverged(err) {
		n.fail(err)
		return worked, err
	}
	return worked && err == nil, nil
}

// FetchStep continues fetching the parts of a snapshot that this node is missing, if any.
func (n *Node) FetchStep() (worked bool, err error) {
	if err := n.Err(); err != nil {
		return false, err
	}
	worked = n.copier.FetchStep()
	if n.rebuilding.Load() {
		if done, err := n.finishRebuild(); done || err != nil {
			return true, err
		}
	}
	return worked, nil
}

// ServeStep serves one pending snapshot request from a peer, if there is one.
func (n *Node) ServeStep() (worked bool, err error) {
	if err := n.Err(); err != nil {
		return false, err
	}
	return n.copier.ServeStep(), nil
}

// SignStep does the outstanding work for the next signed checkpoint.
func (n *Node) SignStep() (worked bool, err error) {
	if err := n.Err(); err != nil {
		return false, err
	}
	return !n.rebuilding.Load() && !n.failover.Halted() && n.signer.Step(), nil
}

// TierStep starts the tier daemon's next task. With Options.Manual, it also completes the task.
func (n *Node) TierStep() (worked bool, err error) {
	if err := n.Err(); err != nil {
		return false, err
	}
	return n.tier != nil && !n.rebuilding.Load() && !n.failover.Halted() && n.tier.Step(), nil
}

// BackfillStep proposes, on the leader, the index rows for the next documents that were written
// before their index was added.
func (n *Node) BackfillStep() (worked bool, err error) {
	if err := n.Err(); err != nil {
		return false, err
	}
	return !n.rebuilding.Load() && !n.failover.Halted() && n.backfiller.step(), nil
}

// ScrubStep verifies the next copy that is scheduled. The copy is a local file, or may be an object
// on the leader. It reads the whole copy. The rate limit determines when the next copy is read.
func (n *Node) ScrubStep() (worked bool, err error) {
	if err := n.Err(); err != nil {
		return false, err
	}
	return !n.rebuilding.Load() && n.scrubber.Step(), nil
}
