package node

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

const (
	// logOverheadBytes is a generous upper bound for the per-entry overhead in the log.
	logOverheadBytes = 128
	// maxWriteBytes limits the queued data that one sync covers.
	maxWriteBytes = 16 << 20
	// maxQueuedReplies is the length of the queue from which Readys with only messages are dropped.
	maxQueuedReplies = 4096
	// spaceRetry is how often a step that is blocked on disk space retries.
	spaceRetry = 250 * time.Millisecond
)

// logWriter persists the core's entries and hard state with group commit.
type logWriter struct {
	opts       *Options
	log        *wal.Log
	ledger     *ledger.Ledger
	metrics    *metrics
	applied    *appliedPosition
	space      *diskSpace
	steps      *stepCounters
	syncs      *syncTimer
	copier     *catchup.Copier
	lifecycle  *lifecycle
	net        *peerNetwork
	identity   *datadir.Dir
	disk       *diskMonitor
	commitHint *commitHint
	cleaner    *logCleaner
	inbox      *inbox
	fail       func(error)

	wakeup chan struct{} // capacity 1

	mu    sync.Mutex
	queue []raft.Ready // guarded by mu; bounded by the core's MaxUncommittedBytes

	// Owned by the log writer's goroutine.
	current    writeGroup
	hasCurrent bool // current is taken from the queue, and is not durable yet
	blocked    bool // current found no space and will be retried
}

// A writeGroup is the data that one sync covers.
type writeGroup struct {
	number    uint64 // the number of the last Ready in the group
	hard      *raft.HardState
	entries   []raft.Entry
	afterSync []raft.Message
	bytes     int64

	// If set, the log is reset to this snapshot before the entries are appended.
	install  *raft.Snapshot
	keepsLog bool // the log already continues from the snapshot, and is not reset
}

func (w *logWriter) wake() { signal(w.wakeup) }

// push queues rd. The raft loop calls it.
func (w *logWriter) push(rd raft.Ready) {
	w.mu.Lock()
	defer w.mu.Unlock()
	hasOnlyMessages := rd.HardState == nil && len(rd.Entries) == 0 && rd.Install == nil
	if hasOnlyMessages && len(w.queue) >= maxQueuedReplies {
		return // While the disk is stalled, every heartbeat adds a reply. Raft tolerates their loss.
	}
	w.queue = append(w.queue, rd)
	w.syncs.begin()
}

// stopTimerIfIdle ends the wait for the disk, unless more work is queued.
func (w *logWriter) stopTimerIfIdle() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.queue) == 0 {
		w.syncs.stop()
	}
}

// pop combines queued Readys with consecutive entries into one group of about maxWriteBytes at
// most.
func (w *logWriter) pop() (out writeGroup, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue) > 0 && out.bytes < maxWriteBytes {
		rd := w.queue[0]
		if rd.Install != nil && ok {
			break // a snapshot needs its own group
		}
		if len(rd.Entries) > 0 && len(out.entries) > 0 &&
			rd.Entries[0].Index != out.entries[len(out.entries)-1].Index+1 {
			break // overwrites entries of this group, so it starts a new one
		}
		w.queue[0] = raft.Ready{}
		w.queue = w.queue[1:]
		ok = true
		out.number, out.install, out.keepsLog = rd.Number, rd.Install, rd.InstallKeepsLog
		if rd.HardState != nil {
			out.hard = rd.HardState
		}
		if out.entries == nil {
			out.entries = rd.Entries
		} else {
			out.entries = append(out.entries, rd.Entries...)
		}
		out.afterSync = append(out.afterSync, rd.AfterSync...)
		for _, e := range rd.Entries {
			out.bytes += int64(len(e.Data)) + logOverheadBytes
		}
		if rd.Install != nil {
			break
		}
	}
	return out, ok
}

// hasPendingSnapshot reports whether the log has yet to be reset to a snapshot.
func (w *logWriter) hasPendingSnapshot() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.current.install != nil ||
		slices.ContainsFunc(w.queue, func(rd raft.Ready) bool { return rd.Install != nil })
}

// isAwaitingInstall reports whether the next Ready has a snapshot that the apply loop has not
// installed yet.
func (w *logWriter) isAwaitingInstall() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.queue) > 0 && w.queue[0].Install != nil && w.queue[0].Install.Index > w.copier.Installed()
}

// run runs the log writer until the node stops or fails.
func (w *logWriter) run() {
	for {
		select {
		case <-w.lifecycle.stop:
			return
		case <-w.lifecycle.failed:
			return
		case <-w.wakeup:
		}
		for worked := true; worked; {
			runtime.Gosched() // as in the raft loop, let more entries join the group
			var err error
			worked, err = w.steps.writer.step(w.step)
			switch {
			case errors.Is(err, ErrBlocked):
				worked = w.lifecycle.sleep(spaceRetry)
			case err != nil:
				return
			}
		}
	}
}

// step implements [Driver.PersistStep].
func (w *logWriter) step() (worked bool, err error) {
	if err := w.lifecycle.err(); err != nil {
		return false, err
	}
	w.updateCommitHint()
	if !w.takeGroup() {
		return false, nil
	}
	w.syncs.begin() // after a wait for space or for a snapshot
	if err := w.persist(&w.current); err != nil {
		w.syncs.stop()
		return false, err
	}
	w.stopTimerIfIdle()
	if w.blocked { // otherwise the log cleaner knows whether the next file fits
		w.blocked = false
		w.disk.blockedBytes.Store(0)
		w.disk.recordAllocation(nil)
	}
	for _, m := range w.current.afterSync {
		w.net.Send(m)
	}
	w.disk.unpersistedBytes.Add(-commandBytes(w.current.entries))
	w.space.written.Add(w.current.bytes)
	w.inbox.reportProgress(w.current.number, 0, nil)
	if w.space.hasOutgrownEstimate() || !w.log.Prepared() {
		// Other cleanup can wait for the next tick.
		w.cleaner.wake()
	}
	w.current, w.hasCurrent = writeGroup{}, false
	return true, nil
}

// takeGroup sets w.current unless it is set already, and reports whether there is a group to write.
func (w *logWriter) takeGroup() bool {
	if w.hasCurrent {
		return true
	}
	if w.isAwaitingInstall() {
		w.syncs.stop()
		return false
	}
	w.current, w.hasCurrent = w.pop()
	return w.hasCurrent
}

// needsSync reports whether g has more than messages.
func (g *writeGroup) needsSync() bool { return g.hard != nil || len(g.entries) > 0 || g.install != nil }

// persist makes g durable.
func (w *logWriter) persist(g *writeGroup) error {
	if err := w.persistSnapshot(g); err != nil {
		return err
	}
	if !g.needsSync() {
		return nil // only messages, which depend on an earlier group that is already durable
	}
	began := w.opts.Now()
	err := w.identity.MarkEntries(g.entries)
	if err == nil {
		err = w.log.Append(g.hard, g.entries)
	}
	switch {
	case err == nil:
		w.metrics.commitSeconds.Observe(w.opts.Now().Sub(began).Seconds())
		w.syncs.recordSync(g.bytes)
	case vfs.IsShortage(err) && w.log.Err() == nil:
		// Nothing was written. The entries are in the core's log, so they wait here for space.
		return w.block(g, err)
	default:
		err = fmt.Errorf("cannot write the log, so no more writes are acknowledged: %w", err)
		w.fail(err)
	}
	return err
}

// block notes that g must wait because of a shortage, and returns ErrBlocked.
func (w *logWriter) block(g *writeGroup, shortage error) error {
	w.blocked = true
	w.disk.recordAllocation(shortage)
	if !vfs.IsNoDescriptor(shortage) {
		w.disk.blockedBytes.Store(max(wal.BatchBytes(g.entries), w.log.FileBytes()))
	}
	return ErrBlocked
}

// persistSnapshot resets the log to the snapshot of g, if it has one. It runs before the entries of
// g are appended.
func (w *logWriter) persistSnapshot(g *writeGroup) error {
	if g.install == nil {
		return nil
	}
	hs := w.log.HardState()
	if g.hard != nil {
		hs = *g.hard
	}
	switch err := w.resetLog(*g.install, hs, g.keepsLog); {
	case err == nil:
	case vfs.IsShortage(err) && w.log.Err() == nil:
		return w.block(g, err) // retried like entries
	default:
		err = fmt.Errorf("reset the log to snapshot %d: %w", g.install.Index, err)
		w.fail(err)
		return err
	}
	g.install = nil // the entries may still have to wait for space
	return nil
}

// resetLog makes the log start after an installed snapshot. It does nothing if the log already
// contains the snapshot's last entry and continues from that entry. hs is the hard state of the
// Ready that carried the snapshot.
func (w *logWriter) resetLog(snap raft.Snapshot, hs raft.HardState, keepsLog bool) error {
	if !keepsLog {
		if err := w.log.Reset(snap.Index, snap.Term, hs); err != nil {
			return err
		}
	}
	return w.ledger.ForgetInstallation(snap.Index)
}

// updateCommitHint records the applied index in the commit hint, if an update is due. It skips the
// update while a snapshot is pending, because the log may then hold a different history at that
// index.
func (w *logWriter) updateCommitHint() {
	now, index := w.opts.Now(), w.applied.index.Load()
	if w.commitHint.isDue(index, now) && !w.hasPendingSnapshot() {
		w.commitHint.write(index, now)
	}
}

// commandBytes returns the space that the commands among entries use in the log.
func commandBytes(entries []raft.Entry) int64 {
	var sum int64
	for i := range entries {
		if entries[i].Kind == raft.EntryNormal {
			sum += int64(len(entries[i].Data)) + logOverheadBytes
		}
	}
	return sum
}
