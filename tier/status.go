package tier

import (
	"fmt"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// Status returns this node's view of its cold tier, without waiting. While the node is rebuilding there is no state to look
// at.
func (t *Daemon) Status(rebuilding bool) nodeapi.TierStatus {
	out := nodeapi.TierStatus{Store: t.opts.Store.Name()}
	now := t.host.Now()
	t.mu.Lock()
	problem := t.problem()
	out.Report, out.Usable = t.access.report, t.access.usable
	out.Code, out.Problem = problem.Code, problem.Message
	out.Published, out.PublishedAt = t.archive.published.size, t.archive.published.at
	t.mu.Unlock()
	if err := t.opts.Ranges.Failing(); err != nil && out.Problem == "" {
		out.Code = condition.Of(err, condition.StoreUnavailable)
		out.Problem = "read: " + nodeapi.Line(err.Error())
	}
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
	for _, p := range t.host.Ledger().Placed() {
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

// recordResult keeps the outcome of a piece of work for the status; a nil error is success. The caller holds mu.
func (t *Daemon) recordResult(job job, err error) {
	if err == nil {
		t.problems[job] = condition.Report{}
		return
	}
	t.problems[job] = condition.Report{Code: condition.Of(err, condition.StoreUnavailable),
		Message: nodeapi.Line(err.Error())}
	t.metrics.errors[job].Inc()
}

// problem returns why the daemon does not do its work now; empty when all is well. The caller holds mu.
func (t *Daemon) problem() condition.Report {
	switch {
	case t.access.readOnly && t.opts.Backup:
		return condition.Report{Code: condition.StoreIsBackup, Message: t.access.problem}
	case t.access.readOnly:
		return condition.Report{Code: condition.StoreIsPrivate, Message: t.access.problem}
	case !t.access.usable && t.access.problem != "":
		return condition.Report{Code: condition.StoreUnavailable, Message: t.access.problem}
	case !t.access.usable: // The store has not been checked yet.
		return condition.Report{}
	}
	for _, job := range [...]job{jobUpload, jobEvict, jobPublish, jobFetch, jobCheckOwner, jobSweep} {
		if p := t.problemOf(job); p.Code != "" {
			p.Message = job.String() + ": " + p.Message
			return p
		}
	}
	return condition.Report{}
}

// problemOf returns why a kind of work fails, or fails for some segments: the problem of the first of them, and how many
// others there are. It is empty when the work succeeds. The caller holds mu.
func (t *Daemon) problemOf(job job) condition.Report {
	if t.problems[job].Code != "" {
		return t.problems[job]
	}
	held := make(map[string]*failure)
	switch job {
	case jobUpload:
		for name, u := range t.uploads {
			if u.failures > 0 {
				held[name] = &u.failure
			}
		}
	case jobEvict:
		held = t.evictionFailures
	}
	if len(held) == 0 {
		return condition.Report{}
	}
	first := held[slices.Min(slices.Collect(maps.Keys(held)))]
	report := condition.Report{Code: first.code, Message: first.problem}
	if len(held) > 1 {
		report.Message += fmt.Sprintf(" (and %d segments more)", len(held)-1)
	}
	return report
}

// Damaged appends the damaged objects and the failed uploads that this node knows of. Only a leader knows any. The daemon may
// be nil.
func (t *Daemon) Damaged(out []nodeapi.Damage) []nodeapi.Damage {
	if t == nil || !t.Leads() {
		return out
	}
	return t.appendFailedUploads(t.scrubber.appendDamagedObjects(out))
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
