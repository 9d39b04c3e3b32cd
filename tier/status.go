package tier

import (
	"fmt"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// Status returns this node's view of its cold tier, without waiting. While the node is rebuilding there is no state to look
// at.
func (t *Daemon) Status(rebuilding bool) nodeapi.TierStatus {
	out := nodeapi.TierStatus{Store: t.opts.Store.Name()}
	now := t.host.Now()
	t.mu.Lock()
	out.Report, out.Usable, out.Problem = t.access.report, t.access.usable, t.problem()
	out.Published, out.PublishedAt = t.archive.published.size, t.archive.published.at
	t.mu.Unlock()
	if err := t.opts.Ranges.Failing(); err != nil && out.Problem == "" {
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
		t.problems[job] = ""
		return
	}
	t.problems[job] = nodeapi.Line(err.Error())
	t.metrics.errors[job].Inc()
}

// problem returns why the daemon does not do its work now; empty when all is well. The caller holds mu.
func (t *Daemon) problem() string {
	if !t.access.usable {
		return t.access.problem
	}
	for _, job := range [...]job{jobUpload, jobEvict, jobPublish, jobFetch, jobCheckOwner, jobSweep} {
		if p := t.problemOf(job); p != "" {
			return job.String() + ": " + p
		}
	}
	return ""
}

// problemOf returns why a kind of work fails, or fails for some segments: the problem of the first of them, and how many
// others there are. It is empty when the work succeeds. The caller holds mu.
func (t *Daemon) problemOf(job job) string {
	if t.problems[job] != "" {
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
		return ""
	}
	first := held[slices.Min(slices.Collect(maps.Keys(held)))]
	if len(held) == 1 {
		return first.problem
	}
	return fmt.Sprintf("%s (and %d segments more)", first.problem, len(held)-1)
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
				Problem: u.problem})
		}
	}
	return out
}
