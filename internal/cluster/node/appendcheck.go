package node

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/raft"
)

// The causes of a membership.Fault.
const (
	causeFull     = "its disk is full"
	causeStalled  = "its disk has stalled"
	causeImpaired = "it cannot extend its log, apply it or write segments (see scribe doctor)"
	causeNoAppend = "it has not stored the leader's latest entries in time"
)

// appendChecker finds the members that cannot append, for the leader's membership changes. It has no
// state of its own and is safe for concurrent use.
//
// Disk reports are not enough. A frozen disk looks healthy until a write has waited for it, and evenly
// slow disks report a stall although they can append. A change of the voters therefore also needs an
// appendProbe.
type appendChecker struct {
	opts         *Options
	syncs        *syncTimer
	disk         *diskMonitor
	detector     *membership.Detector
	leaderStatus *leaderStatusExchange
}

// An appendProbe records how far each member's log was durable when the leader appended a no-op. A member
// whose log has grown since then can append. It need not have reached the no-op, because it may lag.
type appendProbe struct {
	term      uint64 // 0 before the probe starts
	startedAt uint64 // a tick
	durable   map[uint64]uint64
}

// durableIndexes returns the last index that the leader knows to be durable on each member.
func durableIndexes(st *raft.Status) map[uint64]uint64 {
	indexes := map[uint64]uint64{st.ID: st.Durable}
	for _, p := range st.Peers {
		indexes[p.ID] = p.Match
	}
	return indexes
}

// isAwaitingFirstAppend reports whether a peer responds, but has acknowledged no entry in this term.
func isAwaitingFirstAppend(p raft.PeerStatus) bool { return p.Active && p.Match == 0 && !p.Lost }

// frozenTime returns the wait from which a disk counts as frozen and not as slow. It grows with this
// node's typical sync, so that evenly slow disks never reach it.
func (a *appendChecker) frozenTime() time.Duration {
	return 2 * max(a.syncs.stallTime(), a.syncs.speed().typical)
}

// probeTicks returns how long members have to pass a probe, including the time to report a stall.
func (a *appendChecker) probeTicks() uint64 {
	return uint64(a.frozenTime()/a.opts.Heartbeat) + uint64(a.opts.ElectionTicks)
}

// reportedFaults returns the members that report a full or frozen disk, or are impaired.
func (a *appendChecker) reportedFaults(st *raft.Status) membership.Faults {
	var faults membership.Faults
	for _, m := range st.Members.Members {
		fault, ok := a.reportedFault(m.ID)
		if !ok {
			continue
		}
		if _, isSilent := a.detector.Evidence(false).Missed[m.ID]; isSilent {
			continue // The report is out of date, and the member counts as down.
		}
		if faults == nil {
			faults = make(membership.Faults)
		}
		faults[m.ID] = fault
	}
	return faults
}

func (a *appendChecker) reportedFault(id uint64) (fault membership.Fault, ok bool) {
	disk := a.leaderStatus.diskOf(id)
	isOwnLogFull := id == a.opts.NodeID && a.disk.logFull.Load()
	switch {
	case disk.isLow || isOwnLogFull:
		return membership.Fault{Cause: causeFull, HasReserve: true, IsOnlyImpaired: !disk.isLow}, true
	case disk.isStalled && disk.peak >= a.frozenTime():
		return membership.Fault{Cause: causeStalled}, true
	case disk.isImpaired:
		return membership.Fault{Cause: causeImpaired, HasReserve: true, IsOnlyImpaired: true}, true
	}
	return membership.Fault{}, false
}

// probedFaults returns reportedFaults, and the members that have not passed the probe.
func (a *appendChecker) probedFaults(st *raft.Status, probe *appendProbe) membership.Faults {
	faults := a.reportedFaults(st)
	if faults == nil {
		faults = make(membership.Faults)
	}
	silent := a.detector.Evidence(false).Missed
	for id, index := range durableIndexes(st) {
		_, isSilent := silent[id]
		reported, isReported := faults[id]
		switch {
		case index > probe.durable[id]:
			// The member has appended.
		case isReported:
			reported.HasReserve = false // It has no reserve after all.
			faults[id] = reported
		case a.leaderStatus.diskOf(id).isStalled && !isSilent:
			faults[id] = membership.Fault{Cause: causeStalled, IsPresumed: true}
		default:
			faults[id] = membership.Fault{Cause: causeNoAppend, IsPresumed: true}
		}
	}
	return faults
}

// confirmAppends checks that the voters that pass probe are a majority before and after the change to
// target. It starts the probe if necessary. The caller must call it again while wait is true.
func (cc *confChanger) confirmAppends(probe *appendProbe, st *raft.Status, target raft.Membership) (wait bool, rejection error) {
	if !membership.ChangesVoters(st.Members, target) {
		return false, nil
	}
	if probe.term != st.Term {
		cc.startProbe(probe, st)
		return true, nil
	}
	isExpired := cc.raft.ticks-probe.startedAt > cc.appends.probeTicks()
	faults := cc.appends.probedFaults(st, probe)
	rejection = faults.CheckQuorum(st, target, membership.AnyContact, cc.peers.detector.Draining()...)
	switch {
	case rejection != nil && isExpired:
		return false, rejection
	case isExpired:
		// A member that passed long ago may have frozen since.
		cc.startProbe(probe, st)
		return true, nil
	}
	return rejection != nil, nil
}

// startProbe appends a no-op, so that even an idle member must use its disk. It leaves probe unchanged if
// the core accepts no entries now. The next Ready returns any permanent error of the core.
func (cc *confChanger) startProbe(probe *appendProbe, st *raft.Status) {
	if _, err := cc.raft.core.ProposeNoop(); err == nil {
		*probe = appendProbe{term: st.Term, startedAt: cc.raft.ticks, durable: durableIndexes(st)}
	}
}
