package tier

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

// job is a kind of task.
type job uint8

const (
	jobOpen job = iota
	jobUpload
	jobEvict
	jobFetch
	jobPublish
	jobSweep
	jobCheckOwner
	jobRefill
	jobDigests
	numJobs
)

// jobNames holds the names used in metrics and status. It is read-only.
var jobNames = [numJobs]string{"open", "upload", "evict", "fetch", "publish", "sweep", "look", "refill", "digests"}

func (j job) String() string { return jobNames[j] }

// task is a unit of work. run is called without env.mu held.
type task struct {
	job job
	run func(context.Context)
}

// pollInterval is the daemon's longest sleep, since some work becomes due only with time.
const pollInterval = time.Second

// Wake causes Step to be called soon. It is safe for concurrent use. t may be nil.
func (t *Daemon) Wake() {
	if t != nil {
		notify(t.wake)
	}
}

// Woken returns a channel that is signaled when there may be work.
func (t *Daemon) Woken() <-chan struct{} { return t.wake }

// Wait returns how long the daemon may sleep unless woken.
func (t *Daemon) Wait() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.requests.isEmpty() || t.revocations.isWaitingForSeal() {
		return t.host.Heartbeat
	}
	return min(t.opts.Interval, pollInterval)
}

// Step starts the next task and reports whether there was one. In manual mode the task completes
// before Step returns.
func (t *Daemon) Step() (worked bool) {
	t.lag.findUnpublishedWrite()
	t.disk.measure()
	t.mu.Lock()
	w := t.nextTask(t.host.Now())
	if w != nil {
		t.running[w.job]++
	}
	t.mu.Unlock()
	switch {
	case w == nil:
		return false
	case t.host.Manual:
		t.runTask(w)
	default:
		t.host.Go(func() { t.runTask(w) })
	}
	return true
}

// runTask runs a task and wakes the daemon.
func (t *Daemon) runTask(w *task) {
	w.run(t.ctx)
	t.mu.Lock()
	t.running[w.job]--
	t.mu.Unlock()
	t.Wake()
}

// nextTask returns the next task, or nil. The caller must hold mu, which stays held for all
// functions that it calls.
func (t *Daemon) nextTask(now time.Time) *task {
	t.advanceJobs(now)
	if t.opts.Backup {
		return t.nextBackupCheck(now)
	}
	if !t.access.usable {
		if w := t.nextOpen(now); w != nil || t.fencedOwner == "" {
			return w
		}
		return t.nextBackupCheck(now) // the owner deletes objects without regard to this cluster
	}
	if w := t.nextRoundStart(now); w != nil {
		return w
	}
	if w := t.uploads.next(t.ctx, t.uploadDemand(now), now); w != nil {
		return w
	}
	if w := t.placement.next(t.requests.evictionBatches()); w != nil {
		return w
	}
	if w := t.archive.next(now); w != nil {
		return w
	}
	if w := t.refills.next(now); w != nil {
		return w
	}
	if w := t.sweep.next(now); w != nil {
		return w
	}
	return t.digests.next(t.archive.publicationInForce(), t.uploads.isIdle(), now)
}

// advanceJobs lets the jobs react to the changes of the ledger and of each other. It starts no task.
func (t *Daemon) advanceJobs(now time.Time) {
	for _, name := range t.uploads.dropRecorded() {
		t.sweep.noteRecorded(name)
	}
	t.updateReadOnly()
	if !t.opts.Backup {
		t.revocations.advance(now)
	}
	t.requests.advanceAll(now)
	t.lag.advance(now)
	if t.lag.isCatchingUp(now) {
		t.uploads.schedule()
	}
}

// uploadDemand collects the reasons for uploading segments before the policy would.
func (t *Daemon) uploadDemand(now time.Time) uploadDemand {
	return uploadDemand{
		isUrgent:   t.lag.isCatchingUp(now) || t.disk.areUploadsUrgent(),
		throughSeq: t.requests.requestedThrough(),
	}
}

// nextRoundStart returns the task that starts a round, if one is due.
func (t *Daemon) nextRoundStart(now time.Time) *task {
	if t.running[jobCheckOwner] > 0 {
		return nil
	}
	if now.Before(t.nextRound) && !t.placement.needsEarlyRound(t.archive.published.size, now) {
		return nil
	}
	t.placement.noteRound(now)
	t.nextRound = now.Add(t.opts.Interval)
	return &task{jobCheckOwner, t.startRound}
}

// startRound checks archive ownership and plans a round. If the check fails, the round evicts
// nothing.
func (t *Daemon) startRound(ctx context.Context) {
	latest, err := t.owner.checkRetrying(ctx)
	if err == nil {
		t.disk.locateStore()
		t.disk.measure()
		t.stranded.freeSpace(ctx, latest)
		t.placement.classifySegments(ctx)
	}
	t.disk.measure()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.owner.recordCheck(ctx.Err() != nil, err) {
		return
	}
	now := t.host.Now()
	if !now.Before(t.nextRound) {
		// No eviction starts during a check, so checks that outlast the interval must not follow each other.
		t.nextRound = now.Add(t.opts.Interval)
	}
	t.planRound(now)
	if err != nil {
		t.placement.dropEvictions()
	}
}

// planRound starts a round, in which uploads, publication, evictions and fetches are all
// reconsidered. The caller must hold mu.
func (t *Daemon) planRound(now time.Time) {
	t.uploads.schedule()
	t.archive.schedule()
	needsUploads := t.placement.planRound(t.archive.published.size, now)
	if needsUploads {
		t.requests.beginForFullDisk(now)
	}
}

// nextBackupCheck returns the round of a node that may only read its store, if one is due. The caller
// must hold mu.
func (t *Daemon) nextBackupCheck(now time.Time) *task {
	if t.running[jobCheckOwner] > 0 || now.Before(t.nextRound) {
		return nil
	}
	if t.nextRound.IsZero() {
		t.backup.setUnfetched(len(t.backup.coldPlacements()), beingFetched)
	}
	t.nextRound = now.Add(t.opts.Interval)
	return &task{jobCheckOwner, t.backup.fetchAll}
}

// Wants returns the commands that the daemon needs: the records of uploaded objects, and a seal for
// a revocation. The leader's raft loop calls it. t may be nil.
func (t *Daemon) Wants() (wants []ledger.MaintenanceCommand) {
	if t == nil {
		return nil
	}
	return append(t.revocations.sealCommands(), t.uploads.recordCommands()...)
}
