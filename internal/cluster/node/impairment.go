package node

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// impairmentTime is how long one command may hold up the apply loop, and how long flushes may fail.
	impairmentTime = 3 * time.Second
	// flushWaitTime is how long writes or the apply loop may wait for one segment. A large flush takes
	// seconds on a busy machine.
	flushWaitTime = 20 * time.Second
)

// outOfMemoryReason is for clients, so it does not name the directory.
const outOfMemoryReason = "it cannot write segments and has reached its memory limit; use another node"

// impairmentMonitor decides whether this member is impaired: it responds, but cannot extend its log, apply
// it or flush. A member that makes any progress is only slow. Stalled syncs are measured by syncTimer.
// Times are counted in ticks, so that a paused process does not blame itself.
//
// It runs on the raft loop, except for warning and its atomic fields.
type impairmentMonitor struct {
	opts        *Options
	ledger      *ledger.Ledger
	status      *atomic.Pointer[raft.Status]
	applied     *appliedPosition
	steps       *stepCounters
	syncs       *syncTimer
	disk        *diskMonitor
	descriptors *descriptorMonitor
	health      *health
	reads       *readIndexer
	owners      *storeOwners

	applyWait, flushWait, flushFailure waitTimer

	// handoverReason is why this member should not lead, or "".
	handoverReason string

	report atomic.Pointer[condition.Report] // see warning
	// isFlushStalled indicates that work has waited for one segment for impairmentTime.
	isFlushStalled atomic.Bool
}

// A waitTimer measures for how long some work has been pending at the same position.
type waitTimer struct {
	position uint64
	elapsed  time.Duration
}

func (t *waitTimer) tick(interval time.Duration, isPending bool, position uint64) {
	if isPending && position == t.position {
		t.elapsed += interval
		return
	}
	t.position, t.elapsed = position, 0
}

func (m *impairmentMonitor) tick() {
	m.measureWaits()
	m.report.Store(m.describeWait())
	if m.health.isOutOfMemory.Load() {
		// These reads wait for entries that will not be applied soon.
		m.reads.rejectConfirmed(&nodeapi.Unavailable{Reason: nodeapi.NotReady,
			Detail: "this node cannot serve reads: " + outOfMemoryReason})
	}

	shortage := m.describeShortage()
	m.syncs.setImpaired(shortage != "" || m.describeImpairment(0) != "")

	// A cause that all members share, such as an outage of the store, reaches the leader first. Without
	// this delay, the leader would hand over just before the others report it too.
	m.handoverReason = m.describeImpairment(m.syncs.stallTime())
	if shortage != "" {
		m.handoverReason = shortage
	}
}

func (m *impairmentMonitor) measureWaits() {
	st, interval := m.status.Load(), m.opts.Heartbeat
	applied := m.applied.index.Load()
	installed, flushErr := m.ledger.Installed()
	isFlushing, isFailing := m.ledger.IsFlushing(), flushErr != nil
	hasBacklog, _ := m.ledger.Backlog()
	// A member applies only what is durable on its own disk.
	hasUnapplied := applied < min(st.Commit, st.Durable)

	// The apply loop may pause for a flush in progress, which is ordinary under load.
	m.applyWait.tick(interval, hasUnapplied && !isFlushing, max(applied+1, m.ledger.ApplyingIndex()))
	m.flushWait.tick(interval, isFlushing && (hasBacklog || hasUnapplied), installed)
	m.flushFailure.tick(interval, isFailing, installed)

	isFlushStalled := m.flushWait.elapsed >= impairmentTime
	m.isFlushStalled.Store(isFlushStalled)
	// A member that only waits at its limit for a working flusher stays ready.
	cannotFlush := isFailing || isFlushStalled
	m.health.isOutOfMemory.Store(cannotFlush && hasUnapplied && m.ledger.IsAtMemoryLimit())
}

// describeShortage names the resource that the log or the flusher lacks, or returns "".
func (m *impairmentMonitor) describeShortage() string {
	_, backlogCause := m.ledger.Backlog()
	switch {
	case m.descriptors.exhausted.Load():
		return "this node has too many open files"
	case m.disk.space.low.Load() || m.disk.logFull.Load() || vfs.IsNoSpace(backlogCause):
		return "this node's disk is full"
	}
	return ""
}

// describeImpairment names the work that has exceeded its time by delay, or returns "".
func (m *impairmentMonitor) describeImpairment(delay time.Duration) string {
	switch {
	case m.applyWait.elapsed >= impairmentTime+delay:
		return "this node cannot apply its log"
	case m.flushFailure.elapsed >= impairmentTime+delay, m.flushWait.elapsed >= flushWaitTime+delay:
		return "this node cannot write segments"
	}
	return ""
}

// describeWait returns the warning, or nil.
func (m *impairmentMonitor) describeWait() *condition.Report {
	isApplyWaiting := m.applyWait.elapsed >= impairmentTime
	switch {
	case m.health.isOutOfMemory.Load():
		return m.describeMemoryLimit()
	case isApplyWaiting && m.steps.installing.Load():
		return nil // The member is catching up, and reports that.
	case isApplyWaiting && m.ledger.ApplyMayWait():
		return &condition.Report{Code: condition.StoreUnavailable, Message: fmt.Sprintf(
			"this node cannot apply its log: entry %d waits for the object store; restore this node's access to the store",
			m.applyWait.position)}
	case isApplyWaiting && !m.disk.space.low.Load(): // A snapshot may wait for space, which has its own warning.
		return &condition.Report{Code: condition.DiskStalled, Message: fmt.Sprintf(
			"this node cannot apply its log: entry %d does not complete; check the disk of %s", m.applyWait.position, m.opts.Dir)}
	case m.flushWait.elapsed >= flushWaitTime && !m.disk.space.low.Load():
		return &condition.Report{Code: condition.DiskStalled, Message: fmt.Sprintf(
			"this node cannot write segments: a flush does not complete; check the disk of %s", m.opts.Dir)}
	}
	return nil
}

// describeMemoryLimit returns the warning of a member that has stopped applying. Its code is that
// of the reason why the member cannot flush.
func (m *impairmentMonitor) describeMemoryLimit() *condition.Report {
	code, cause := condition.DiskStalled, "a flush does not complete"
	if _, err := m.ledger.Installed(); err != nil {
		code, cause = condition.Of(err, condition.DiskError), err.Error()
	} else if m.disk.space.low.Load() {
		code, cause = condition.DiskFull, "the disk is full"
	}

	remedy := fmt.Sprintf("check the disk of %s, and the node then catches up by itself", m.opts.Dir)
	if code == condition.DiskFull && m.owners.isArchiveUndecided() {
		// An eviction needs the ownership, the ownership needs later entries, and those need a flush.
		remedy = fmt.Sprintf("it cannot evict any until a leader has applied enough of the log to resume its "+
			"ownership of the archive; free some space in %s, or restart it with more memory", m.opts.Dir)
	}
	return &condition.Report{Code: code, Message: fmt.Sprintf(
		"this node has stopped applying its log at its memory limit, because segments cannot be written: %s; %s",
		cause, remedy)}
}

// warning describes a wait of the apply loop or the flusher, or returns the zero Report. Failures and
// shortages are among admission.warnings. Any goroutine may call it.
func (m *impairmentMonitor) warning() condition.Report {
	if report := m.report.Load(); report != nil {
		return *report
	}
	return condition.Report{}
}
