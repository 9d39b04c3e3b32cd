package node

import (
	"cmp"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
)

// The jobs of this package's tasks that have no condition of their own.
var (
	preallocationJob = condition.Job{Goal: "preallocate the next log file"}
	logTrimJob       = condition.Job{Goal: "remove old log files"}
	logPathJob       = condition.Job{Goal: "find the log at its path"}
	membersJob       = condition.Job{Goal: "record the members' addresses in the data directory"}
	commitHintJob    = condition.Job{Goal: "write the commit hint"}
	checklistJob     = condition.Job{Goal: "record the steps after the restore or recovery"}
	backupTimeJob    = condition.Job{Goal: "save the time of the last backup"}
)

// A failureRoute states how the lasting failure of a task reaches /health, and so scribe doctor. Every
// task needs one.
type failureRoute struct {
	// jobs returns the reports of the condition.Jobs in which the task records its outcomes. It may be
	// nil. Tasks that share a condition.Jobs name it only once.
	jobs func(*Node) []condition.Report
	// codes lists the conditions that the status derives from the task's state in other ways.
	codes []condition.Code
}

func viaJobs(jobs func(*Node) []condition.Report) failureRoute { return failureRoute{jobs: jobs} }

func viaCodes(codes ...condition.Code) failureRoute { return failureRoute{codes: codes} }

// jobSources caches the tasks that have a failureRoute.jobs, because some requests read the status.
type jobSources struct {
	once  sync.Once
	tasks []task
}

// failingJobs reports the jobs of all tasks that keep failing.
func (n *Node) failingJobs() (out []condition.Report) {
	if n.rebuilding.Load() || n.failover.Halted() {
		return nil // The tasks do not run, so they cannot clear a failure.
	}
	sources := &n.jobSources
	sources.once.Do(func() {
		sources.tasks = slices.DeleteFunc(allTasks(), func(t task) bool { return t.failures.jobs == nil })
	})
	for _, t := range sources.tasks {
		if t.isNeededBy(n) {
			out = append(out, t.failures.jobs(n)...)
		}
	}
	return out
}

// failingKeyStoreJobs reports the key store's tasks, unless a warning already has their likely cause.
func (n *Node) failingKeyStoreJobs() []condition.Report {
	reports := n.keyStore.Jobs.Reports()
	if len(reports) == 0 || cmp.Or(n.keyStore.Warnings(true)...).Code != "" {
		return nil
	}
	return reports
}
