package tier

import (
	"context"
	"time"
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

// task is a unit of work. run is called without Daemon.mu held.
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
	if len(t.requests) > 0 || (t.revocations.urgentSize() > 0 && t.revocations.request == nil) {
		return t.host.Heartbeat
	}
	return min(t.opts.Interval, pollInterval)
}

// Step starts the next task and reports whether there was one. In manual mode the task completes
// before Step returns.
func (t *Daemon) Step() (worked bool) {
	t.findUnpublishedWrite()
	t.measureDisk()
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
	t.dropRecordedUploads()
	t.updateReadOnly()
	if !t.opts.Backup {
		t.publishRevocations(now)
	}
	t.advanceRequests(now)
	t.limitLag(now)
	if t.opts.Backup {
		return t.nextBackup(now)
	}
	if !t.access.usable {
		if w := t.nextOpen(now); w != nil || t.fencedOwner == "" {
			return w
		}
		return t.nextBackup(now) // the owner deletes objects without regard to this cluster
	}
	if t.running[jobCheckOwner] == 0 && (!now.Before(t.nextRound) || t.needsEarlyRound(now)) {
		t.nextEarlyRound = now.Add(earlyRoundPause)
		t.nextRound = now.Add(t.opts.Interval)
		return &task{jobCheckOwner, t.startRound}
	}
	for _, find := range [...]func(time.Time) *task{t.nextUpload, t.nextEviction, t.nextThinning, t.nextFetch,
		t.nextPublication, t.nextRefill, t.nextSweep, t.nextDigestLists} {
		if w := find(now); w != nil {
			return w
		}
	}
	return nil
}

// planRound starts a round, in which uploads, publication, evictions and fetches are all
// reconsidered. The caller must hold mu.
func (t *Daemon) planRound(now time.Time) {
	t.uploadsDue, t.archive.due = true, true
	t.planMoves(now)
	t.planThinnings()
}
