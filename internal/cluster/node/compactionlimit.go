package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
)

// reportTimeouts is the number of election timeouts for which a new leader waits for the voters' disk
// reports before it plans compactions.
const reportTimeouts = 2

// maxFullDiskPause is how long a follower's full disk stops the compactions of the other members.
const maxFullDiskPause = time.Minute

// isLeftBehind reports whether compactions no longer wait for a follower whose disk is full. Such a
// follower can still evict the segments that the others compact, but it must upload them itself.
func (d *memberDisks) isLeftBehind(p raft.PeerStatus) bool {
	r := d.reports[p.ID]
	if !r.low {
		return false
	}
	hasStayedFull := time.Duration(d.raft.ticks-r.lowSince)*d.opts.Heartbeat > maxFullDiskPause
	// While writes are rejected, no segments pile up, and the cluster needs that follower back.
	areWritesRejected := d.fault.Load() != nil
	return !p.Active || (hasStayedFull && !areWritesRejected)
}

// limitCompactions tells the leader's ledger what the voters' disks allow. The smallest voter sets the
// limit, because a majority must build a compaction's output, and any voter may have to upload it. A
// voter that has not reported in this term is assumed to be like the leader.
func (d *memberDisks) limitCompactions() {
	st := d.status.Load()
	if st.Role != raft.Leader {
		return
	}
	limit := d.space.compactionBytes()
	canBuild := map[uint64]bool{st.ID: true}
	isAnyStuck, isAnySilent := false, false
	for _, p := range st.Peers {
		if !st.Members.IsVoter(p.ID) {
			continue
		}
		r, hasReported := d.reports[p.ID]
		canBuild[p.ID] = p.Active && !r.hasStuckCompaction
		isAnyStuck = isAnyStuck || r.hasStuckCompaction
		isAnySilent = isAnySilent || !hasReported
		if hasReported && !d.isLeftBehind(p) {
			limit = min(limit, r.compactionBytes)
		}
	}
	isQuorumStuck := isAnyStuck && st.Members.Tally(canBuild) != raft.VoteWon
	d.ledger.SetCompactionLimit(limit, isQuorumStuck)
	d.compactionLimit = limit
	d.isLimitKnown = !isAnySilent || d.raft.ticks-d.resetAt > uint64(reportTimeouts*d.opts.ElectionTicks)
}

// mustEvictFirst reports whether new compactions must wait for a member that is short of space. That
// member cannot evict a compaction's inputs until the output is uploaded too, so compactions only get
// the time that the uploads of new segments leave.
func (d *memberDisks) mustEvictFirst() bool {
	needsUploads := d.tier.NeedsUploads()
	for _, p := range d.status.Load().Peers {
		r := d.reports[p.ID]
		if !p.Active || !r.needsUploads || d.isLeftBehind(p) {
			continue
		}
		if r.low {
			// Its log may be full. It then needs no upload of its own for segments that stay unchanged.
			return true
		}
		needsUploads = true
	}
	lacksObject := func(r manifest.Recorded) bool { return !r.Object.Exists() }
	return needsUploads && slices.ContainsFunc(d.ledger.Recorded(), lacksObject)
}

// compactionWarning describes the first of the stuck compactions, or returns the zero Report.
func compactionWarning(stuck []ledger.StuckCompaction) condition.Report {
	if len(stuck) == 0 {
		return condition.Report{}
	}
	first := stuck[0]
	message := fmt.Sprintf("the compaction into segment %s is stuck: %v", tlog.SegmentID(first.FirstSeq, first.LastSeq), first.Err)
	if len(stuck) > 1 {
		message += fmt.Sprintf(" (and %d more)", len(stuck)-1)
	}
	return condition.Report{Code: condition.CompactionStuck, Message: message}
}
