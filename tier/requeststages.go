package tier

import (
	"cmp"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// advanceRequests moves each request as far as it can go now. The caller holds mu, as for all functions of this file.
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
		// An ended request of another node is kept for a while, to be answered again if the answer was lost.
		if r.stage != stageEnded || r.origin != 0 && !late {
			left = append(left, r)
		}
	}
	clear(t.requests[len(left):])
	t.requests = left
}

// advanceRequest moves a request to its next stage, if the present one is over.
func (t *Daemon) advanceRequest(r *request, now time.Time) (moved bool) {
	switch r.stage {
	case stageFindLeader:
		return t.findLeader(r, now)
	case stageUpload:
		return t.awaitUploads(r, now)
	case stagePublish:
		if t.Leads() && t.access.usable && t.archive.attempts <= r.attemptsBefore {
			if t.running[jobPublish] == 0 { // a failed publication is tried again at once
				t.archive.due, t.archive.until = true, time.Time{}
			}
			return false
		}
		if p := t.problems[jobPublish].Message; r.problem == "" && t.Leads() && p != "" {
			r.problem = jobPublish.String() + ": " + p
		}
		t.beginEvictions(r)
		return true
	case stageApply:
		if t.host.AppliedIndex() < r.leaderApplied {
			return false
		}
		t.beginEvictions(r)
		return true
	case stageEvict:
		if r.evictionsUnplanned || len(r.evictions) > 0 || t.running[jobEvict] > 0 {
			return false
		}
		t.endRequest(r)
		return true
	}
	return false
}

// findLeader begins the upload stage if this node leads, and otherwise asks the leader.
func (t *Daemon) findLeader(r *request, now time.Time) (moved bool) {
	st := t.host.Status()
	patience := t.host.LeaderPatience
	switch {
	case t.Leads():
		r.stage, r.failuresBefore = stageUpload, t.uploadFailures
		for _, g := range t.host.Ledger().Recorded() {
			r.throughSeq = g.LastSeq + 1
		}
		t.uploadsDue, t.uploadBackoff = true, backoff{}
		t.access.until = time.Time{}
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
	if r.origin != 0 { // the node that asked finds the new leader itself
		r.problem = notLeading
		t.endRequest(r)
		return true
	}
	t.askLeader(r, st.Leader, now)
	return false
}

// requestedThrough returns the seq below which segments are uploaded whatever their age.
func (t *Daemon) requestedThrough() (through uint64) {
	for _, r := range t.requests {
		if r.stage == stageUpload {
			through = max(through, r.throughSeq)
		}
	}
	return through
}

// awaitUploads ends the upload stage once every segment of the request has an object, or one of them cannot get one now.
func (t *Daemon) awaitUploads(r *request, now time.Time) (moved bool) {
	if !t.Leads() {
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
		lacking = lacking || !g.Object.Exists() && g.LastSeq < r.throughSeq
	}
	if lacking {
		if t.uploadFailures == r.failuresBefore { // a segment may have stopped waiting for its merge
			t.uploadsDue = true
			return false
		}
		if t.running[jobUpload] > 0 || t.uploadsDue && !now.Before(t.uploadBackoff.until) {
			return false
		}
		r.problem = jobUpload.String() + ": " + cmp.Or(t.problemOf(jobUpload).Message, "not all segments have objects")
	}
	// A publication under way does not count: it may have begun before the last object was recorded.
	r.stage, r.attemptsBefore = stagePublish, t.archive.attempts+uint64(t.running[jobPublish])
	return true
}

// beginEvictions begins the last stage. It plans evictions only if the request wants them and the store is usable.
func (t *Daemon) beginEvictions(r *request) {
	r.stage = stageEvict
	if !r.evict {
		return
	}
	if !t.access.usable {
		if r.problem == "" {
			r.problem = t.access.problem
		}
		return
	}
	r.evictionsUnplanned = true
}
