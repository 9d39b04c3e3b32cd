package node

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// flushRetry is how often the apply loop retries while it waits for the flusher.
	flushRetry = 10 * time.Millisecond
	// sealRetry is how long a member waits for a requested seal before it requests another.
	sealRetry = 2 * time.Second
	// minRowsPerStep is the row memory that a step may add to full memtables that only a later entry
	// can free.
	minRowsPerStep = 1 << 20
	// maxExpansion is how many times its size a command can take in a memtable, as a batch of short
	// keys without values does.
	maxExpansion = 32
)

var errMemtablesFull = fmt.Errorf("%w: the memtables are full", ErrBlocked)

// appliedPosition is the position of the last applied entry. The apply loop updates it, and any
// goroutine may read it.
type appliedPosition struct {
	index atomic.Uint64
	term  atomic.Uint64 // 0 until this incarnation has applied an entry
}

// applier applies committed entries and snapshots to the ledger, and resolves the writes and reads
// that wait for them.
type applier struct {
	opts       *Options
	ledger     *ledger.Ledger
	status     *atomic.Pointer[raft.Status]
	applied    *appliedPosition
	steps      *stepCounters
	waiters    *waiters
	applyQueue *applyQueue
	responses  *responseBuffer
	signer     *signer.Daemon
	failover   *failover.Agent
	recovered  *recoveredEnd
	lifecycle  *lifecycle
	clock      *clusterClock
	health     *health
	impairment *impairmentMonitor
	queue      *proposalQueue
	submitter  *submitter
	reads      *readIndexer
	writer     *logWriter
	installer  *snapshotInstaller
	backfiller *backfiller
	subjects   *subject.Keys // nil without a key store
	inbox      *inbox
	fail       func(error)

	wakeup chan struct{} // capacity 1

	// Owned by the apply loop.
	commands []ledger.Committed // reusable buffer for the commands of a run
	results  []ledger.Result    // the results of those commands
	seal     *proposal          // the last seal that requestSealIfOverdue submitted
}

func (a *applier) wake() { signal(a.wakeup) }

// run runs the apply loop until the node stops or fails.
func (a *applier) run() {
	for {
		select {
		case <-a.lifecycle.stop:
			return
		case <-a.lifecycle.failed:
			return
		case <-a.wakeup:
		}
		for worked := true; worked; {
			var err error
			switch worked, err = a.steps.applier.step(a.step); {
			case errors.Is(err, errMemtablesFull):
				worked = a.lifecycle.sleep(flushRetry)
			case errors.Is(err, ErrBlocked):
				worked = a.lifecycle.sleep(spaceRetry)
			case err != nil:
				return
			}
		}
	}
}

// step implements [Driver.ApplyStep].
func (a *applier) step() (worked bool, err error) {
	if err := a.lifecycle.err(); err != nil {
		return false, err
	}
	a.requestSealIfOverdue()
	if a.mustWaitForFlush() {
		return false, errMemtablesFull
	}

	// The limit is checked between steps, so one step must not go far beyond it.
	maxBytes := a.ledger.MemtableCapacity() / maxExpansion
	b, ok := a.applyQueue.pop(maxBytes)
	if !ok {
		return false, nil
	}
	if a.waiters.isEmpty() {
		a.applyQueue.coalesce(&b, maxBytes) // no waiter is delayed by a larger batch
	}
	if b.install == nil && !a.fitRows(&b) {
		return false, errMemtablesFull
	}
	if b.install != nil {
		if err = a.applySnapshot(*b.install); errors.Is(err, ledger.ErrNoSpace) {
			a.applyQueue.pushFront(b)
			a.opts.Logger.Warn("snapshot installation is waiting for disk space", "error", err, "retry_in", spaceRetry)
			return false, ErrBlocked
		}
	}
	if err == nil && len(b.entries) > 0 {
		var left []raft.Entry
		if left, err = a.applyEntries(b.entries); isColdError(err) {
			if a.applyQueue.skipToSnapshot() {
				// The waiters are resolved when the snapshot is installed.
				return true, nil
			}
			a.applyQueue.pushFront(applyBatch{entries: left})
			a.opts.Logger.Warn("apply is waiting for a segment from the object store", "error", err,
				"retry_in", spaceRetry)
			return len(left) < len(b.entries), ErrBlocked
		}
	}
	if err != nil {
		a.fail(err)
	}
	return true, err
}

// mustWaitForFlush reports whether the memtables are too full for the next entries. Those stay in
// the log: the core dispatches only MaxApplyingBytes, and reads the others from disk later.
func (a *applier) mustWaitForFlush() bool {
	if a.ledger.IsAtMemoryLimit() {
		// A snapshot replaces the memtables, and the log writer waits for its installation.
		return !a.applyQueue.skipToSnapshot()
	}
	// Below the limit, a pause is worth its delay of reads only if the flush is about to complete.
	return a.ledger.Overfull() && !a.impairment.isFlushStalled.Load()
}

// fitRows returns to the queue those entries of b whose index rows the memtables have no capacity
// for, and reports whether b is left with any. The leader admits rows only as fast as its own flusher
// frees memory, which does not protect a member that is slower or is replaying its log. The first
// entry waits only while that frees memory.
func (a *applier) fitRows(b *applyBatch) bool {
	capacity := a.ledger.RowCapacity()
	isFlushing := a.ledger.IsFlushing() && !a.impairment.isFlushStalled.Load()
	if !isFlushing {
		capacity = max(capacity, minRowsPerStep)
	}
	for i := range b.entries {
		var rows int64
		if e := &b.entries[i]; e.Kind == raft.EntryNormal {
			rows = ledger.RowMemoryOf(e.Data)
		}
		capacity -= rows
		if rows > 0 && capacity < 0 && (i > 0 || isFlushing) {
			a.applyQueue.pushFront(applyBatch{entries: b.entries[i:]})
			b.entries = b.entries[:i]
			return i > 0
		}
	}
	return true
}

// isColdError reports whether err concerns the object store rather than local data.
func isColdError(err error) bool { return errors.As(err, new(*ledger.ColdError)) }

// requestSealIfOverdue requests a seal from the leader if the memtable is too large for this
// member.
//
// The leader decides when to seal, and throttles writes only for its own flusher. A member with
// less memory (ledger.Options.MemtableBytes) therefore requests seals as an operator would, and
// leaves entries unapplied until its flusher has freed memory.
func (a *applier) requestSealIfOverdue() {
	if (a.seal != nil && len(a.seal.done) == 0) || !a.ledger.OverdueSeal() || a.status.Load().Role == raft.Leader {
		return
	}
	p := newProposal(ledger.SealNow())
	p.deadline = a.clock.deadlineOf(a.opts.Now().Add(sealRetry))
	if a.submitter.enqueue(p) == nil {
		a.seal = p
	}
}

// applySnapshot installs snap and resolves the writes and reads that it covers.
func (a *applier) applySnapshot(snap raft.Snapshot) error {
	if err := a.installer.install(snap); err != nil {
		return err
	}
	if a.subjects != nil {
		a.subjects.ForgetAll()
	}
	a.applied.index.Store(snap.Index)
	a.applied.term.Store(snap.Term)
	for _, p := range a.waiters.removeThrough(snap.Index) {
		p.resolve(outcome{err: &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: "this node fell behind and installed a snapshot, which may contain the write"}})
	}
	a.reads.releaseThrough(snap.Index)
	a.inbox.reportProgress(0, snap.Index, nil)
	a.signer.Applied()
	a.writer.wake()
	return nil
}

// applyEntries applies committed entries and resolves their waiters. With a *ledger.ColdError, it
// also returns the entries to retry once the object store is readable. The ledger returns that
// error in manual mode, or when a snapshot is queued after the entries.
func (a *applier) applyEntries(entries []raft.Entry) (left []raft.Entry, err error) {
	left, maintenance, err := a.applyRuns(entries)
	if err != nil && !isColdError(err) {
		return left, err
	}
	if done := len(entries) - len(left); done > 0 {
		last := &entries[done-1]
		a.applied.term.Store(last.Term)
		a.reads.releaseThrough(last.Index)
		a.health.updateLocalReads()
		a.inbox.reportProgress(0, last.Index, maintenance)
		a.signer.Applied()
		a.backfiller.wake()
		a.responses.flush()
	}
	return left, err
}

// applyRuns applies each run of entries between membership changes as one batch. It returns the
// entries that it could not apply, and the keys of the maintenance commands that it applied.
func (a *applier) applyRuns(entries []raft.Entry) (left []raft.Entry, maintenance []ledger.MaintenanceKey, err error) {
	for len(entries) > 0 {
		run := entries
		if i := slices.IndexFunc(entries, isMembersEntry); i == 0 {
			a.ledger.SetMembers(entries[0].Data)
			if err := a.recovered.observeMembers(entries[0].Index); err != nil {
				// The end is in memory, and is lost only if the node restarts before it has a new key.
				a.opts.Logger.Warn("cannot record where the recovery has ended the former origin", "error", err)
			}
			run = entries[:1]
		} else if i > 0 {
			run = entries[:i]
		}
		done, err := a.applyRun(run)
		if err != nil && !isColdError(err) {
			return entries, nil, err
		}
		maintenance, entries = a.resolveWaiters(run[:done], maintenance), entries[done:]
		if err != nil {
			return entries, maintenance, err
		}
	}
	return nil, maintenance, nil
}

// applyRun applies the commands among entries and stores their results in a.results. It returns the
// number of entries applied, which is len(entries) unless there is an error.
func (a *applier) applyRun(entries []raft.Entry) (done int, err error) {
	a.commands = a.commands[:0]
	for i := range entries {
		switch e := &entries[i]; e.Kind {
		case raft.EntryNormal:
			a.commands = append(a.commands, ledger.Committed{Index: e.Index, Term: e.Term, Data: e.Data})
		case raft.EntryMembers, raft.EntryNoop:
		default:
			return 0, fmt.Errorf("apply entry %d of term %d: this version does not support entry kind %d", e.Index, e.Term, e.Kind)
		}
	}
	a.results, err = a.ledger.ApplyBatch(a.commands, a.results[:0])
	clear(a.commands) // do not keep the entries' data alive
	if err != nil {
		return indexOfCommand(entries, len(a.results)), err
	}
	return len(entries), nil
}

// indexOfCommand returns the position in entries of command n, counting from 0. The command must
// exist.
func indexOfCommand(entries []raft.Entry, n int) int {
	return slices.IndexFunc(entries, func(e raft.Entry) bool {
		if e.Kind == raft.EntryNormal {
			n--
		}
		return n < 0
	})
}

// resolveWaiters resolves the waiters of applied entries, and appends the keys of their maintenance
// commands to maintenance.
func (a *applier) resolveWaiters(entries []raft.Entry, maintenance []ledger.MaintenanceKey) []ledger.MaintenanceKey {
	if len(entries) == 0 {
		return maintenance
	}
	a.applied.index.Store(entries[len(entries)-1].Index)
	results := a.results
	for i := range entries {
		e := &entries[i]
		var result ledger.Result
		if e.Kind == raft.EntryNormal {
			result, results = results[0], results[1:]
		}
		p, lost := a.waiters.pop(raft.Position{Index: e.Index, Term: e.Term})
		if p != nil {
			if p.maintenanceKey != nil {
				maintenance = append(maintenance, *p.maintenanceKey)
			}
			p.resolve(outcome{result: result, err: a.failover.Withheld()})
		}
		for _, p := range lost {
			a.retryProposal(p)
		}
	}
	return maintenance
}

// retryProposal resubmits a write whose entry is certain never to be applied. It does so only if
// the caller is still waiting.
func (a *applier) retryProposal(p *proposal) {
	switch {
	case p.maintenanceKey != nil: // the ledger requests it again if it is still needed
	case p.remote != nil:
		p.resolve(outcome{err: errNotLeader})
	case p.chained:
		p.resolve(brokenChain())
	case p.isExpired(a.clock.now()): // it is in no queue, so no tick would expire it
		p.resolve(outcome{err: &nodeapi.Unavailable{Reason: nodeapi.NoLeader,
			Detail: "the leader changed and the deadline passed before a retry; the write was not applied"}})
	default:
		// The log owns the proposed data.
		p.data = raft.AppendData(make([]byte, 0, len(p.data)), p.data)
		if rejection := a.queue.reserve(p); rejection != nil {
			p.resolve(outcome{err: rejection})
			return
		}
		p.state.Store(proposalQueued)
		a.inbox.addProposals(p)
	}
}
