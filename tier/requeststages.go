package tier

import (
	"cmp"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// advanceAll advances each request as far as possible.
func (j *requestQueue) advanceAll(now time.Time) {
	if len(j.list) == 0 {
		return
	}
	left := j.list[:0]
	for _, r := range j.list {
		for r.stage != stageEnded && j.advanceRequest(r, now) {
		}
		late := !r.deadline.IsZero() && now.After(r.deadline)
		if late {
			j.abandonRequest(r)
		}
		// Keep a finished forwarded request for a while in case its response was lost.
		if r.stage != stageEnded || (r.origin != 0 && !late) {
			left = append(left, r)
		}
	}
	clear(j.list[len(left):])
	j.list = left
}

// advanceRequest moves a request to its next stage if the current one is complete.
func (j *requestQueue) advanceRequest(r *request, now time.Time) (moved bool) {
	switch r.stage {
	case stageFindLeader:
		return j.findLeader(r, now)
	case stageUpload:
		return j.awaitUploads(r, now)
	case stagePublish:
		if j.isLeader() && j.refills.isRefilling() {
			// The store has lost objects, which are being uploaded again. Their absence can block a
			// publication, so the request waits for one that starts after the refills.
			r.attemptsBefore = j.archive.startedAttempts()
			return false
		}
		// Wait for a publication that started after attemptsBefore was taken. An earlier one may
		// lack the uploads. A node that is no longer the leader, or cannot use the store, starts
		// none, and so does not wait.
		if j.isLeader() && j.access.usable && j.archive.attempts <= r.attemptsBefore {
			j.archive.retryNow()
			return false
		}

		// A failed publication does not hold up the request, which reports its first problem.
		if p := j.problems[jobPublish].Message; r.problem == "" && j.isLeader() && p != "" {
			r.problem = jobPublish.String() + ": " + p
		}
		r.problem = cmp.Or(r.problem, j.refills.problem().Message)
		r.beginEvictions()
		return true
	case stageApply:
		// A follower learns of the leader's uploads from the log, and can evict only what it knows
		// to be stored.
		if j.host.AppliedIndex() < r.leaderApplied {
			return false
		}
		r.beginEvictions()
		return true
	case stageEvict:
		// Planning needs a usable store. Without one, the request ends with the reason instead of
		// waiting.
		if r.evictions.isUnplanned && !j.access.usable && j.access.problem != "" {
			r.evictions.isUnplanned, r.problem = false, cmp.Or(r.problem, j.access.problem)
		}
		if r.evictions.isPending() || j.running[jobEvict] > 0 {
			return false
		}
		j.endRequest(r)
		return true
	}
	return false
}

// findLeader starts the upload stage if this node is the leader, and otherwise forwards the
// request.
func (j *requestQueue) findLeader(r *request, now time.Time) (moved bool) {
	st := j.host.Status()
	patience := j.host.LeaderPatience
	switch {
	case j.isLeader():
		r.stage, r.failuresBefore = stageUpload, j.uploads.failureCount
		for _, g := range j.host.Ledger().Recorded() {
			r.throughSeq = g.LastSeq + 1
		}
		j.access.until = time.Time{}
		j.uploads.retryNow()
		j.digests.reconcileNow()
		return true
	case st.Leader != 0:
		r.leaderSeenAt = now
	case now.Sub(r.leaderSeenAt) > patience:
		j.abandonRequest(r)
		return true
	}
	if st.Leader == 0 || st.Role == raft.Leader || now.Before(r.askLeaderAt) {
		return false
	}
	if r.origin != 0 { // the requesting node will find the new leader
		r.problem = notLeading
		j.endRequest(r)
		return true
	}
	j.forwardToLeader(r, st.Leader, now)
	return false
}

// requestedThrough returns the seq below which segments are uploaded regardless of age.
func (j *requestQueue) requestedThrough() (through uint64) {
	for _, r := range j.list {
		if r.stage == stageUpload {
			through = max(through, r.throughSeq)
		}
	}
	return through
}

// awaitUploads ends the upload stage once all of the request's segments have objects or an upload
// has failed.
func (j *requestQueue) awaitUploads(r *request, now time.Time) (moved bool) {
	if !j.isLeader() {
		r.stage, r.leaderSeenAt = stageFindLeader, now
		return true
	}
	if !j.access.usable {
		if j.running[jobOpen] > 0 || j.access.failures == 0 || !now.Before(j.access.until) {
			return false
		}
		r.problem = j.access.problem
		r.beginEvictions()
		return true
	}
	lacking := false
	for _, g := range j.host.Ledger().Recorded() {
		lacking = lacking || (!g.Object.Exists() && g.LastSeq < r.throughSeq)
	}
	if lacking {
		if j.uploads.failureCount == r.failuresBefore { // a segment may have stopped waiting for its compaction
			j.uploads.schedule()
			return false
		}
		if j.uploads.isActive(now) {
			return false
		}
		r.problem = jobUpload.String() + ": " + cmp.Or(j.uploads.problem().Message, "not all segments have objects")
	}
	j.archive.scheduleCheck()
	j.refills.retryNow()
	// Ignore a running publication, which may have started before the last object was recorded.
	r.stage, r.attemptsBefore = stagePublish, j.archive.startedAttempts()
	return true
}

// beginEvictions starts the last stage. Evictions that were requested wait until the store is usable
// or has a problem.
func (r *request) beginEvictions() { r.stage, r.evictions.isUnplanned = stageEvict, r.evict }

// evictionBatches returns the evictions that requests are waiting for, oldest request first.
func (j *requestQueue) evictionBatches() (batches []*evictionBatch) {
	for _, r := range j.list {
		if r.stage == stageEvict {
			batches = append(batches, &r.evictions)
		}
	}
	return batches
}
