package tier

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// Status returns this node's view of its cold tier without blocking. If rebuilding is set, there is
// no ledger state and segment counts are omitted.
func (t *Daemon) Status(rebuilding bool) nodeapi.TierStatus {
	out := nodeapi.TierStatus{Store: t.opts.Store.Name()}
	now := t.host.Now()
	t.mu.Lock()
	out.Report, out.Usable = t.access.report, t.access.usable
	out.Published, out.PublishedAt = t.archive.published.size, t.archive.published.at
	out.Lag = t.archiveLag(now)
	t.addGaps(&out, now)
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
	return condition.Present(append(t.workProblems(), read, t.lagProblem(t.host.Now()), held)...)
}

// recordResult records a task's outcome for Status. A nil error means success. The caller must hold
// mu.
func (t *Daemon) recordResult(job job, err error) {
	if err == nil {
		t.problems[job] = condition.Report{}
		return
	}
	t.problems[job] = condition.Report{Code: condition.Of(err, condition.StoreUnavailable),
		Message: nodeapi.Line(err.Error())}
	t.metrics.errors[job].Inc()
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
	return condition.Present(append(out, t.gapProblem())...)
}

// problemOf returns why a job is failing, or the zero Report. For per-segment failures it returns
// the first segment's problem and the number of others. The caller must hold mu.
func (t *Daemon) problemOf(job job) condition.Report {
	if t.problems[job].Code != "" {
		return t.problems[job]
	}
	failing := make(map[string]*failure)
	switch job {
	case jobUpload:
		for name, u := range t.uploads {
			if u.failures > 0 {
				failing[name] = &u.failure
			}
		}
	case jobEvict:
		failing = t.evictionFailures
	}
	if len(failing) == 0 {
		return condition.Report{}
	}
	first := failing[slices.Min(slices.Collect(maps.Keys(failing)))]
	report := condition.Report{Code: first.code, Message: first.problem}
	if len(failing) > 1 {
		report.Message += fmt.Sprintf(" (and %d segments more)", len(failing)-1)
	}
	return report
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
	return t.appendFailedUploads(out)
}

func (t *Daemon) appendFailedUploads(out []nodeapi.Damage) []nodeapi.Damage {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, u := range t.uploads {
		if u.failures > 0 && !u.verified {
			out = append(out, nodeapi.Damage{Segment: tlog.SegmentID(u.segment.FirstSeq, u.segment.LastSeq), What: "upload",
				Problem: u.problem, Code: u.code})
		}
	}
	return out
}
