package node

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/keystore"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/vfs"
)

// A task is a kind of background work. In production, each task has its own goroutine, so that a slow
// task delays no other. That goroutine repeats the step until it reports no work, and then waits for
// the wakeup or the end of the pause. In manual mode the caller runs the step at any time, so the step
// itself must check whether its work is due, by Options.Now.
type task struct {
	name     string
	step     func(Driver) (worked bool, err error)
	failures failureRoute
	// wakeup returns a channel that receives when there may be new work. It may be nil.
	wakeup func(*Node) <-chan struct{}
	// pause returns how long to wait for a wakeup, or 0 if there is no limit. It runs between steps.
	pause func(*Node) time.Duration

	// isNeeded reports whether a node has the task. If it is nil, every node does.
	isNeeded func(*Node) bool
	// after returns a channel that must be closed before the first step. It may be nil.
	after func(*Node) <-chan struct{}
	// isStateless starts the task even while the node has no state and no core.
	isStateless bool
	// isLowPriority is for steps that hash and copy large amounts of data and are not urgent. It is
	// not for routine work: on a busy machine, a low-priority thread holds a Go processor while it
	// waits for a CPU, which delays requests.
	isLowPriority bool

	// loop replaces wakeup and pause for a task on the write path, which has its own loop.
	loop func(*Node)
	// isRunByLedger indicates that the ledger has a goroutine for the task.
	isRunByLedger bool
}

// allTasks returns every background task of a node. Both the goroutines and AllSteps derive from it.
func allTasks() []task {
	stopsNode := viaCodes(condition.DiskError, condition.DiskFull, condition.Corrupt, condition.CatchingUp)
	return []task{
		{name: "turn", step: Driver.Turn, loop: func(n *Node) { n.loop.run() }, failures: stopsNode},
		{name: "persist", step: Driver.PersistStep, loop: func(n *Node) { n.writer.run() }, failures: stopsNode},
		{name: "apply", step: Driver.ApplyStep, loop: func(n *Node) { n.applier.run() }, failures: stopsNode},
		{
			name: "clean", step: Driver.CleanLogStep,
			failures: viaJobs(func(n *Node) []condition.Report { return n.cleaner.jobs.Reports() }),
			wakeup:   func(n *Node) <-chan struct{} { return n.cleaner.wakeup },
			pause:    func(n *Node) time.Duration { return n.cleaner.pause() },
		},
		{name: "flush", step: Driver.FlushStep, isRunByLedger: true, failures: viaCodes(condition.DiskError, condition.DiskFull)},
		{name: "compact", step: Driver.CompactStep, isRunByLedger: true, failures: viaCodes(condition.CompactionStuck)},
		{
			name: "fetch", step: Driver.FetchStep, isStateless: true, isLowPriority: true,
			failures: viaCodes(condition.CatchingUp, condition.Corrupt),
			wakeup:   func(n *Node) <-chan struct{} { return n.copier.FetchWoken() },
			pause:    func(n *Node) time.Duration { return n.copier.FetchWait() },
		},
		{
			name: "serve", step: Driver.ServeStep, isStateless: true, isLowPriority: true,
			failures: viaCodes(condition.CatchingUp), // of the member that is served
			wakeup:   func(n *Node) <-chan struct{} { return n.copier.ServeWoken() },
			pause:    func(n *Node) time.Duration { return n.copier.ServeWait() },
		},
		// Each store has a task, so that one that hangs does not cost this cluster the other.
		keeperTask("own", func(n *Node) *ownership.Keeper { return n.owners.archive }),
		keeperTask("own-keys", func(n *Node) *ownership.Keeper { return n.owners.keys }),
		{
			name: "pulse", step: Driver.PulseStep,
			failures: viaJobs(func(n *Node) []condition.Report { return n.pulses.Jobs.Reports() }),
			pause:    func(*Node) time.Duration { return failover.PulsePause },
		},
		{
			name: "notice", step: Driver.NoticeStep,
			failures: viaJobs(func(n *Node) []condition.Report { return n.notices.Jobs.Reports() }),
			isNeeded: func(n *Node) bool { return n.notices != nil },
			pause:    func(*Node) time.Duration { return noticePause },
		},
		{
			name: "tier", step: Driver.TierStep, after: floorReached,
			failures: viaJobs(func(n *Node) []condition.Report { return n.tier.FailingJobs() }),
			isNeeded: func(n *Node) bool { return n.tier != nil },
			wakeup:   func(n *Node) <-chan struct{} { return n.tier.Woken() },
			pause:    func(n *Node) time.Duration { return n.tier.Wait() },
		},
		{
			name: "sign", step: Driver.SignStep, after: floorReached,
			failures: viaCodes(condition.NotSigned, condition.SigningKeyLocked),
			wakeup:   func(n *Node) <-chan struct{} { return n.signer.Woken() },
			pause:    (*Node).signerPause,
		},
		{
			name: "backfill", step: Driver.BackfillStep, after: floorReached,
			failures: viaCodes(condition.IndexStalled),
			wakeup:   func(n *Node) <-chan struct{} { return n.backfiller.wakeup },
			pause:    func(n *Node) time.Duration { return n.backfiller.pause() },
		},
		{
			name: "scrub", step: Driver.ScrubStep,
			failures: viaJobs(func(n *Node) []condition.Report { return n.scrubber.FailingJobs() }),
			wakeup:   func(n *Node) <-chan struct{} { return n.scrubber.Woken() },
			pause:    func(n *Node) time.Duration { return n.scrubber.Wait() },
		},
		{
			name: "filters", step: Driver.filterStep,
			failures: viaJobs(func(n *Node) []condition.Report { return n.ledger.FailingJobs() }),
			wakeup:   func(n *Node) <-chan struct{} { return n.ledger.FilterBuilder().Woken() },
			pause:    func(n *Node) time.Duration { return n.ledger.FilterBuilder().Wait() },
		},
		{
			name: "checklist", step: statefulStep((*Node).recordChecklist), after: caughtUp,
			failures: viaJobs(func(n *Node) []condition.Report { return n.jobs.Reports() }),
			pause:    (*Node).checklistPause,
		},
		{
			name: "backup-time", step: statefulStep((*Node).shareBackupTime), after: caughtUp,
			failures: viaCodes(condition.JobFailing), // through Node.jobs
			wakeup:   func(n *Node) <-chan struct{} { return n.backupTime.wakeup },
			pause:    func(n *Node) time.Duration { return n.backupTime.timer.Remaining(n.opts.Now()) },
		},
		keyStoreTask("restore-keys", caughtUp, func(t *keystore.Tasks) keystore.Task { return t.Restore }),
		keyStoreTask("survey-holders", (*Node).Ready, func(t *keystore.Tasks) keystore.Task { return t.Survey }),
		keyStoreTask("check-master", (*Node).Ready, func(t *keystore.Tasks) keystore.Task { return t.CheckMaster }).
			reporting((*Node).failingKeyStoreJobs), // and those of the tasks below
		keyStoreTask("resume-erasures", (*Node).Ready, func(t *keystore.Tasks) keystore.Task { return t.Resume }),
		keyStoreTask("sweep-keys", (*Node).Ready, func(t *keystore.Tasks) keystore.Task { return t.Sweep }),
		keyStoreTask("search-keys", (*Node).Ready, func(t *keystore.Tasks) keystore.Task { return t.Search }),
		keyStoreTask("remove-stray-keys", (*Node).Ready, func(t *keystore.Tasks) keystore.Task { return t.RemoveStrays }),
	}
}

// floorReached returns a channel that is closed when the cluster has committed identity.Floor.
func floorReached(n *Node) <-chan struct{} { return n.level.floorReached }

// caughtUp returns a channel that is closed when the node has first caught up with a leader, which
// is after floorReached.
func caughtUp(n *Node) <-chan struct{} { return n.lifecycle.ready }

// statefulStep returns a step that calls work unless the node has failed or has no state.
func statefulStep(work func(*Node) bool) func(Driver) (bool, error) {
	return func(d Driver) (bool, error) {
		return d.runStatefulStep(func() bool { return work(d.n) })
	}
}

// keyStoreTask returns the task that runs one of the key store's tasks.
func keyStoreTask(name string, after func(*Node) <-chan struct{}, choose func(*keystore.Tasks) keystore.Task) task {
	of := func(n *Node) keystore.Task { return choose(&n.keyStore.Tasks) }
	return task{
		name: name, after: after,
		failures: viaCodes(condition.KeyStoreUnavailable, condition.KeyStoreNotShared, condition.ErasurePending),
		step:     statefulStep(func(n *Node) bool { return n.stepKeyStoreTask(of(n)) }),
		isNeeded: func(n *Node) bool { return of(n) != nil },
		wakeup:   func(n *Node) <-chan struct{} { return of(n).Woken() },
		pause:    func(n *Node) time.Duration { return of(n).Wait() },
	}
}

// stepKeyStoreTask makes an attempt if one is due. In manual mode, it suspends the attempt wherever that
// would block, and a later step continues it.
func (n *Node) stepKeyStoreTask(t keystore.Task) (worked bool) {
	for _, attempt := range n.steppedAttempts {
		if attempt.task == t && !attempt.runner.IsIdle() {
			return attempt.runner.Step()
		}
	}
	if !t.IsDue() {
		return false
	}
	if !n.opts.Manual {
		t.Run(n.owners.ctx)
		return true
	}
	attempt := steppedAttempt{t, stepwise.NewRunner(n.opts.Now)}
	n.steppedAttempts = slices.DeleteFunc(n.steppedAttempts, func(a steppedAttempt) bool { return a.runner.IsIdle() })
	n.steppedAttempts = append(n.steppedAttempts, attempt)
	attempt.runner.Start(n.owners.ctx, t.Run)
	return attempt.runner.Step()
}

// A steppedAttempt is a call of keystore.Task.Run in manual mode.
type steppedAttempt struct {
	task   keystore.Task
	runner *stepwise.Runner
}

func (n *Node) signerPause() time.Duration {
	if n.failover.Halted() {
		return time.Second // the signer's last pause may have been very short
	}
	return n.signer.Wait()
}

// reporting returns the task with jobs added to its failureRoute.
func (t task) reporting(jobs func(*Node) []condition.Report) task {
	t.failures.jobs = jobs
	return t
}

func (t task) isNeededBy(n *Node) bool { return t.isNeeded == nil || t.isNeeded(n) }

// runIfStarted runs the step for a caller in manual mode, unless production would not run it yet.
func (t task) runIfStarted(d Driver) (worked bool, err error) {
	isWaiting := t.after != nil && !isClosed(t.after(d.n))
	if isWaiting || !t.isNeededBy(d.n) {
		return false, d.n.Err()
	}
	return t.step(d)
}

// run runs the task until the node stops or fails.
func (t task) run(n *Node) {
	if t.loop != nil {
		t.loop(n)
		return
	}
	if t.after != nil {
		select {
		case <-t.after(n):
		case <-n.lifecycle.ended:
			return
		}
	}
	if t.isLowPriority {
		vfs.Background()
	}
	var wakeup <-chan struct{}
	if t.wakeup != nil {
		wakeup = t.wakeup(n)
	}
	step := func() (bool, error) { return t.step(n.Driver()) }
	n.lifecycle.runSteps(step, wakeup, func() time.Duration { return t.pause(n) })
}

// start starts the node's goroutines.
func (n *Node) start() {
	hasState := !n.rebuilding.Load() // read before the fetcher can finish a rebuild
	n.startTasks(func(t task) bool { return t.isStateless })
	if hasState { // otherwise finishRebuild starts them
		n.startStatefulTasks()
	}
}

// startStatefulTasks starts the tasks that need the ledger's state and the core.
func (n *Node) startStatefulTasks() {
	n.startTasks(func(t task) bool { return !t.isStateless })
}

func (n *Node) startTasks(selects func(task) bool) {
	for _, t := range allTasks() {
		if selects(t) && t.isNeededBy(n) && !t.isRunByLedger {
			n.lifecycle.goroutines.Go(func() { t.run(n) })
		}
	}
}
