package sim

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/raft"
)

// The last two stages of the liveness phase start from a cluster whose members are all repaired.

// noticeTime is how long a member may take to notice that it cannot apply or flush, and to report it.
const noticeTime = 10 * time.Second

// repairVoters repairs the store and all machines, and makes the voters the core. It returns nil if the
// members do not converge, or if a voter's data is not intact.
func (w *World) repairVoters() []*replica {
	w.bucket.comeBack()
	for _, r := range w.nodes {
		w.repairMachine(r)
	}
	// A member that got its vote later would be outside the core, although it can lead.
	isJoining := func(m raft.Member) bool { return m.Role == raft.Joining }
	isSettled := func() bool {
		return w.hasConverged() && w.isMembershipSettled() && !slices.ContainsFunc(w.committedMembers().Members, isJoining)
	}
	if !w.poll(w.now+w.timeFor(afterLoad), isSettled) {
		return nil
	}

	members := w.committedMembers()
	for _, r := range w.nodes {
		r.isInCore = !r.old && members.IsVoter(r.id)
	}
	voters := w.core()
	if len(voters) != w.countVoters() || slices.ContainsFunc(voters, func(r *replica) bool { return !r.isIntact() }) {
		return nil
	}
	return voters
}

// impairVoter leaves a voter able to append, but unable to apply or to flush. Whether it leads already or
// gets the leadership later, it must hand over.
func (w *World) impairVoter() {
	if w.rand.IntN(2) == 0 {
		return
	}
	voters := w.repairVoters()
	if len(voters) < 3 {
		return
	}
	impaired := pick(w.rand, voters...)
	if w.rand.IntN(2) == 0 {
		w.requestChange(membership.Transfer, impaired.id)
	}
	impaired.isInCore = false
	impaired.keepFault(pick(w.rand, cannotApply, cannotFlush))

	// The fault shows only once there is something to apply or to flush.
	w.resumeClients()
	hasShown := w.poll(w.now+w.timeFor(afterLoad), func() bool { return impaired.hasMetFault })
	w.runFor(time.Second)
	w.hasLoad = false
	if !hasShown {
		return
	}
	w.reach(ImpairedVoter)
	w.runFor(noticeTime)
	w.requireLeaderInCore()

	w.checkSuccessor(impaired)
	w.requestChange(membership.Transfer, impaired.id)
	w.requireLeaderInCore()
}

func (w *World) requireLeaderInCore() {
	w.require(afterImpairment, func() bool {
		return slices.ContainsFunc(w.core(), func(r *replica) bool {
			return r.node != nil && r.node.Driver().Probe().Role == raft.Leader
		})
	})
	w.requireService(afterImpairment)
}

// checkSuccessor asks for a transfer to any voter, as a stopping leader does. The leader must not choose
// the impaired voter.
func (w *World) checkSuccessor(impaired *replica) {
	// On small or slow disks, the other voters may be no better.
	areOthersBetter := !w.plan.Disks.AreSmall() && w.plan.Liveness.SyncTime == 0
	if w.failed != nil || !areOthersBetter {
		return
	}
	w.runFor(time.Second) // A new leader needs the voters' reports.
	wasChosen := false
	leader := w.leader()
	if leader == nil {
		return
	}
	change := leader.node.Driver().BeginChange(membership.Transfer, 0, leader.clock().Add(requestTimeout))
	leader.scheduleStep(evTurn)
	end := w.now + requestTimeout
	w.run(func() bool {
		_, done := change.Outcome()
		wasChosen = leader.node != nil && leader.node.Driver().Probe().Transferee == impaired.id
		return done || wasChosen || w.now >= end
	})
	if wasChosen {
		w.failf("node %d hands over to node %d, which stays %v: %s", leader.id, impaired.id, impaired.lasting, w.describe())
	}
}

// replaceFullVoters fills the disks of a majority of the voters, or of all, down to their reserves. The
// operator then replaces a majority, one voter at a time, and the cluster must allow that.
func (w *World) replaceFullVoters() {
	// Only the default reserve is meant to last for membership changes.
	hasReserve := w.plan.Reserve == 0 && !w.plan.Disks.AreSmall()
	if !hasReserve || w.rand.IntN(3) > 0 {
		return
	}
	voters := w.repairVoters()
	majority := len(voters)/2 + 1
	if len(voters) == 0 || len(w.nodes)+majority > maxReplicas {
		return
	}
	w.rand.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	for _, r := range voters[:pick(w.rand, majority, len(voters))] {
		r.isInCore = false
		r.keepFault(staysAtReserve)
	}
	w.runFor(noticeTime)

	for _, full := range voters[:majority] {
		id := w.admin.freshID()
		w.admin.addMember(id, false)
		w.admin.planRemoval(full.id)
		w.require(afterReplacement, w.admin.isIdle)
		if w.failed != nil {
			return
		}
		w.replica(id).isInCore = true
	}
	w.requireService(afterReplacement)
	w.reach(FullMajorityReplacement)
}

// leaveHalfOfReserve has another program take all the space but half of the node's reserve.
func (r *replica) leaveHalfOfReserve() {
	if r.node != nil {
		r.disk.mem.SetLimit(r.disk.mem.Used() + r.node.Driver().BaseReserve(0)/2)
	}
}
