package tier

import (
	"cmp"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Status returns this node's view of its cold tier without blocking. If rebuilding is set, there is
// no ledger state and segment counts are omitted.
func (t *Daemon) Status(rebuilding bool) nodeapi.TierStatus {
	out := nodeapi.TierStatus{Store: t.opts.Store.Name()}
	now := t.host.Now()
	t.mu.Lock()
	out.Report, out.Usable = t.access.report, t.access.usable
	out.Published, out.PublishedAt = t.archive.published.size, t.archive.published.at
	out.Lag = t.lag.archiveLag(now)
	t.refills.addGaps(&out, now)
	t.mu.Unlock()
	problem := cmp.Or(t.Problems()...)
	out.Code, out.Problem = problem.Code, problem.Message
	if rebuilding {
		return out
	}
	for _, g := range t.host.Ledger().Untiered() {
		if age := t.host.Overdue(now, g.LastSeq, g.LastTime, t.opts.MinAge); age >= 0 {
			out.Waiting++
			out.WaitingBytes += g.Bytes
			out.WaitingAge = max(out.WaitingAge, age)
		}
	}
	for _, p := range t.host.Ledger().Placements() {
		if p.Cold {
			out.ColdSegments++
			out.ColdBytes += p.Bytes
		} else {
			out.LocalSegments++
			out.LocalBytes += p.Bytes
		}
	}
	return out
}

// Problems returns every problem of the cold tier, causes first. t may be nil.
func (t *Daemon) Problems() []condition.Report {
	if t == nil {
		return nil
	}
	var read condition.Report
	if err := t.opts.Ranges.Failing(); err != nil {
		read = condition.Report{Code: condition.Of(err, condition.StoreUnavailable), Message: "read: " + nodeapi.Line(err.Error())}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	held := t.sweep.held.report() // last, because a hold delays nothing else
	held.Message = nodeapi.Line(held.Message)
	return condition.Present(append(t.workProblems(), read, t.lag.problem(t.host.Now()), held)...)
}

// currentProblem returns the first of workProblems, or the zero Report. The caller must hold mu.
func (t *Daemon) currentProblem() condition.Report { return cmp.Or(t.workProblems()...) }

// workProblems returns why the daemon is not making progress. The caller must hold mu.
func (t *Daemon) workProblems() (out []condition.Report) {
	switch {
	case t.access.readOnly && t.opts.Backup:
		return []condition.Report{{Code: condition.StoreIsBackup, Message: t.access.problem}}
	case t.access.readOnly:
		return []condition.Report{{Code: condition.StoreIsPrivate, Message: t.access.problem}}
	case !t.access.usable && t.access.problem != "":
		return []condition.Report{{Code: condition.StoreUnavailable, Message: t.access.problem}}
	case !t.access.usable: // The store has not been checked yet.
		return nil
	}
	for _, job := range [...]job{jobUpload, jobEvict, jobPublish, jobFetch, jobCheckOwner, jobSweep} {
		if job == jobPublish && !t.IsLeader() {
			continue // the failure of a former term is never retried here
		}
		if p := t.problemOf(job); p.Code != "" {
			p.Message = job.String() + ": " + p.Message
			out = append(out, p)
		}
	}
	return condition.Present(append(out, t.refills.problem())...)
}

// problemOf returns why a job is failing, or the zero Report. The caller must hold mu.
func (t *Daemon) problemOf(job job) condition.Report {
	switch job {
	case jobUpload:
		return t.uploads.problem()
	case jobEvict:
		return t.placement.evictionProblem()
	}
	return t.problems[job]
}

// Damaged appends to out the corrupt objects and failed uploads known to this node. t may be nil.
func (t *Daemon) Damaged(out []nodeapi.Damage) []nodeapi.Damage {
	if t == nil || t.scrubber == nil {
		return out
	}
	// The owner of a backup may delete the objects of the segments that this node has fetched.
	out = t.scrubber.appendCorruptObjects(out, t.IsLeader() && !t.opts.Backup)
	if !t.IsLeader() {
		return out
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.uploads.appendFailed(out)
}
