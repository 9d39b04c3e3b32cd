package node

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
)

// reportTimeouts is the number of election timeouts for which a new leader waits for the voters' disk
// reports before it plans compactions.
const reportTimeouts = 2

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
		// The last report of a voter that went down with a full disk must not stop all compaction.
		if hasReported && (p.Active || !r.low) {
			limit = min(limit, r.compactionBytes)
		}
	}
	isQuorumStuck := isAnyStuck && st.Members.Tally(canBuild) != raft.VoteWon
	d.ledger.SetCompactionLimit(limit, isQuorumStuck)
	d.compactionLimit = limit
	d.isLimitKnown = !isAnySilent || d.raft.ticks-d.resetAt > uint64(reportTimeouts*d.opts.ElectionTicks)
}

// compactionWarning describes the first of the stuck compactions, or returns the zero Report.
func compactionWarning(stuck []ledger.StuckCompaction, level uint16) condition.Report {
	if len(stuck) == 0 {
		return condition.Report{}
	}
	first := stuck[0]
	message := fmt.Sprintf("the compaction into segment %s is stuck: %v", tlog.SegmentID(first.FirstSeq, first.LastSeq), first.Err)
	if len(stuck) > 1 {
		message += fmt.Sprintf(" (and %d more)", len(stuck)-1)
	}
	if level < command.LevelAbandonment {
		message += "; the leader abandons stuck compactions once the upgrade is confirmed"
	}
	return condition.Report{Code: condition.CompactionStuck, Message: message}
}
