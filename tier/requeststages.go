package tier

import (
	"cmp"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// advanceRequests advances each request as far as possible. All functions in this file require the
// caller to hold mu.
func (t *Daemon) advanceRequests(now time.Time) {
	if len(t.requests) == 0 {
		return
	}
	left := t.requests[:0]
	for _, r := range t.requests {
		for r.stage != stageEnded && t.advanceRequest(r, now) {
		}
		late := !r.deadline.IsZero() && now.After(r.deadline)
		if late {
			t.abandonRequest(r)
		}
		// Keep a finished forwarded request for a while in case its response was lost.
		if r.stage != stageEnded || (r.origin != 0 && !late) {
			left = append(left, r)
		}
	}
	clear(t.requests[len(left):])
	t.requests = left
}

// advanceRequest moves a request to its next stage if the current one is complete.
func (t *Daemon) advanceRequest(r *request, now time.Time) (moved bool) {
	switch r.stage {
	case stageFindLeader:
		return t.findLeader(r, now)
	case stageUpload:
		return t.awaitUploads(r, now)
	case stagePublish:
		if t.IsLeader() && t.isRefilling() { // only a publication after the refills counts
			r.attemptsBefore = t.archive.attempts + uint64(t.running[jobPublish])
			return false
		}
		if t.IsLeader() && t.access.usable && t.archive.attempts <= r.attemptsBefore {
			if t.running[jobPublish] == 0 { // retry a failed publication immediately
				t.archive.due, t.archive.until = true, time.Time{}
			}
			return false
		}
		if p := t.problems[jobPublish].Message; r.problem == "" && t.IsLeader() && p != "" {
			r.problem = jobPublish.String() + ": " + p
		}
		r.problem = cmp.Or(r.problem, t.gapProblem().Message)
		t.beginEvictions(r)
		return true
	case stageApply:
		if t.host.AppliedIndex() < r.leaderApplied {
			return false
		}
		t.beginEvictions(r)
		return true
	case stageEvict:
		if r.evictionsUnplanned && !t.access.usable && t.access.problem != "" {
			r.evictionsUnplanned, r.problem = false, cmp.Or(r.problem, t.access.problem)
		}
		if r.evictionsUnplanned || len(r.evictions) > 0 || t.running[jobEvict] > 0 {
			return false
		}
		t.endRequest(r)
		return true
	}
	return false
}

// findLeader starts the upload stage if this node is the leader, and otherwise forwards the
// request.
func (t *Daemon) findLeader(r *request, now time.Time) (moved bool) {
	st := t.host.Status()
	patience := t.host.LeaderPatience
	switch {
	case t.IsLeader():
		r.stage, r.failuresBefore = stageUpload, t.uploadFailures
		for _, g := range t.host.Ledger().Recorded() {
			r.throughSeq = g.LastSeq + 1
		}
		t.uploadsDue, t.uploadBackoff = true, backoff{}
		t.access.until, t.digests.until = time.Time{}, time.Time{}
		for _, u := range t.uploads {
			u.until = time.Time{}
		}
		return true
	case st.Leader != 0:
		r.leaderSeenAt = now
	case now.Sub(r.leaderSeenAt) > patience:
		t.abandonRequest(r)
		return true
	}
	if st.Leader == 0 || st.Role == raft.Leader || now.Before(r.askLeaderAt) {
		return false
	}
	if r.origin != 0 { // the requesting node will find the new leader
		r.problem = notLeading
		t.endRequest(r)
		return true
	}
	t.forwardToLeader(r, st.Leader, now)
	return false
}

// requestedThrough returns the seq below which segments are uploaded regardless of age.
func (t *Daemon) requestedThrough() (through uint64) {
	for _, r := range t.requests {
		if r.stage == stageUpload {
			through = max(through, r.throughSeq)
		}
	}
	return through
}

// awaitUploads ends the upload stage once all of the request's segments have objects or an upload
// has failed.
func (t *Daemon) awaitUploads(r *request, now time.Time) (moved bool) {
	if !t.IsLeader() {
		r.stage, r.leaderSeenAt = stageFindLeader, now
		return true
	}
	if !t.access.usable {
		if t.running[jobOpen] > 0 || t.access.failures == 0 || !now.Before(t.access.until) {
			return false
		}
		r.problem = t.access.problem
		t.beginEvictions(r)
		return true
	}
	lacking := false
	for _, g := range t.host.Ledger().Recorded() {
		lacking = lacking || (!g.Object.Exists() && g.LastSeq < r.throughSeq)
	}
	if lacking {
		if t.uploadFailures == r.failuresBefore { // a segment may have stopped waiting for its compaction
			t.uploadsDue = true
			return false
		}
		if t.running[jobUpload] > 0 || (t.uploadsDue && !now.Before(t.uploadBackoff.until)) {
			return false
		}
		r.problem = jobUpload.String() + ": " + cmp.Or(t.problemOf(jobUpload).Message, "not all segments have objects")
	}
	t.recheckArchive()
	// Ignore a running publication, which may have started before the last object was recorded.
	r.stage, r.attemptsBefore = stagePublish, t.archive.attempts+uint64(t.running[jobPublish])
	return true
}

// beginEvictions starts the last stage. Evictions that were requested wait until the store is usable
// or has a problem.
func (t *Daemon) beginEvictions(r *request) { r.stage, r.evictionsUnplanned = stageEvict, r.evict }
