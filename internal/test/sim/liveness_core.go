package sim

import (
	"math"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// A lastingFault is the fault that a machine outside the core keeps throughout the liveness phase.
type lastingFault uint8

const (
	repaired lastingFault = iota
	staysDown
	staysFrozen // its log's syncs never end
	staysFull   // another program takes all the space that becomes free
	staysDeaf   // it receives nothing
	staysMute   // nothing that it sends arrives
	staysCut    // both

	// With the following faults, a member can still append.
	cannotApply    // its apply loop waits, as for a store that only it needs
	cannotFlush    // it can create no segment file
	staysAtReserve // its disk is full, but a part of the reserve is free
)

func (f lastingFault) String() string {
	return [...]string{"repaired", "down", "frozen", "full", "deaf", "mute", "cut off",
		"unable to apply", "unable to flush", "at its reserve"}[f]
}

// forever is a time that no run reaches.
const forever = time.Duration(math.MaxInt64)

// isCut reports whether frames from one machine to another are lost.
func (w *World) isCut(from, to *replica) bool {
	isMute := from.lasting == staysMute || from.lasting == staysCut
	isDeaf := to.lasting == staysDeaf || to.lasting == staysCut
	return isMute || isDeaf || w.links[from.index][to.index].cut
}

// core returns the members that must serve.
func (w *World) core() (core []*replica) {
	members := w.committedMembers()
	for _, r := range w.nodes {
		if _, isMember := members.Get(r.id); isMember && r.isInCore {
			core = append(core, r)
		}
	}
	return core
}

// committedMembers returns the newest committed configuration, even if only nodes that are down know it.
func (w *World) committedMembers() raft.Membership {
	if w.raft.membersIndex == 0 {
		return w.members()
	}
	return w.raft.members
}

// repairCore ends the random faults, repairs a majority of the voters, and makes the faults of the other
// members last. It reports false if no majority can be relied on.
func (w *World) repairCore() bool {
	// A majority of one configuration need not be one of the next, so the faults continue until then.
	if !w.poll(w.now+time.Minute, w.isMembershipSettled) {
		return false
	}
	if w.bucket != nil && (w.bucket.hasCorruptObject() || w.bucket.bad.name != "") {
		return false // The only intact copy may be outside the core.
	}
	core := w.drawCore()
	if core == nil {
		return false
	}
	var lasting [maxReplicas]lastingFault
	for _, r := range w.nodes {
		if r.id != 0 && !slices.Contains(core, r) {
			lasting[r.index] = r.drawLastingFault()
		}
		if lasting[r.index] == staysFull && r.mayBePromotedUnawares() {
			lasting[r.index] = staysFrozen
		}
	}
	w.endRandomFaults()
	for _, r := range w.nodes {
		w.repairMachine(r)
		r.isInCore = slices.Contains(core, r)
		r.keepFault(lasting[r.index])
	}
	return true
}

// isMembershipSettled reports whether no change is in progress, and the running members agree. A member that
// is down may have a newer configuration in its log, so a majority must be running.
func (w *World) isMembershipSettled() bool {
	members := w.committedMembers()
	if !w.admin.isIdle() || members.Joint() || len(members.Members) == 0 {
		return false
	}
	isRunning := make(map[uint64]bool)
	for _, r := range w.nodes {
		if r.node == nil {
			continue
		}
		if !r.node.Driver().Probe().Members.Equal(members) {
			return false
		}
		isRunning[r.id] = true
	}
	return members.Tally(isRunning) == raft.VoteWon
}

// drawCore returns a smallest majority of running voters whose data is intact, or nil.
func (w *World) drawCore() (core []*replica) {
	members, votes := w.committedMembers(), make(map[uint64]bool)
	for _, i := range w.rand.Perm(len(w.nodes)) {
		r := w.nodes[i]
		if !r.isIntact() || r.node == nil || r.old || !members.IsVoter(r.id) {
			continue
		}
		core, votes[r.id] = append(core, r), true
		if members.Tally(votes) == raft.VoteWon {
			return core
		}
	}
	return nil
}

// isIntact reports whether the machine's disk holds all that its node has written.
func (r *replica) isIntact() bool {
	return !r.hasBitRot && !r.disk.bad.active && !r.wiped && !r.rolledBack
}

// drawLastingFault returns the machine's present fault. Most machines have none at a given moment, and
// get a random one.
func (r *replica) drawLastingFault() lastingFault {
	switch {
	case r.node == nil:
		return staysDown
	case r.disk.isCrowdedOut:
		return staysFull
	case r.disk.isSlow():
		return staysFrozen
	case slices.ContainsFunc(r.w.nodes, func(to *replica) bool { return r.w.isCut(r, to) }):
		return staysMute
	}
	return pick(r.w.rand, staysDown, staysFrozen, staysFrozen, staysFull, staysFull, staysDeaf, staysMute, staysCut)
}

// mayBePromotedUnawares reports whether a running machine is about to get a vote, and has not noticed
// a full disk. If its disk stayed full, no leader could know that in time, and the core would no
// longer be a majority of the voters.
func (r *replica) mayBePromotedUnawares() bool {
	member, _ := r.w.committedMembers().Get(r.id)
	return member.Role == raft.Joining && !r.node.Driver().IsDiskLow()
}

// keepFault makes a fault last until the machine is repaired.
func (r *replica) keepFault(fault lastingFault) {
	r.lasting, r.hasMetFault = fault, false
	if r.id != 0 {
		r.w.traceFault("node %d stays %v", r.id, fault)
	}
	switch fault {
	case staysDown:
		r.stop()
	case staysFull, staysAtReserve:
		r.w.hasKeptDiskFull = true
	case staysFrozen:
		r.disk.slow = slowness{until: forever, longest: frozen, shortest: frozen}
	}
}

// repairMachine ends a machine's faults, except for those that the plan has for every disk.
func (w *World) repairMachine(r *replica) {
	r.lasting, r.wall = repaired, wallClock{}
	r.disk.fail, r.disk.slow = fault{}, slowness{}
	if longest := w.plan.Liveness.SyncTime; longest > 0 && !w.isHealed {
		r.disk.slow = slowness{until: forever, longest: longest, shortest: longest * 3 / 4}
	}
	r.disk.releaseSpace()
	w.schedule(0, evStart, r, 0)
}
