package failover

import (
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// This file has the part of the members that scribe recover has left behind.
//
// A member that hears of a recovery of its cluster cannot tell a disaster from a rehearsal on a
// copy. It stops acknowledging writes, and asks the other members. If any of them knows that the
// recovery is void, the member continues. Otherwise it is fenced.
//
// A recovery that is void for one member becomes void for all, and stays void. Fenced members keep
// asking, so a mistaken fence ends when the original of the copy returns, or when an operator lifts
// the fence on one member. Such a member must be able to continue in its cluster, and therefore
// never treats its whole log as committed, as one that a failover has fenced does.
//
// A restored cluster that has declared this one lost counts as a recovery without a survivor. Only
// an operator can make it void.

// maxHeardRecoveries limits Agent.heardRecoveries. One recovery is enough to stop the member.
const maxHeardRecoveries = 8

// A heardRecovery is a recovery of this member's cluster that is not known to be void.
type heardRecovery struct {
	*identity.Failover
	openCalls int // the calls that ask the other members about it and have not ended
}

// HandleRecovery acts on a recovery that was found in the archive.
func (a *Agent) HandleRecovery(r *identity.Failover) {
	a.mu.Lock()
	defer a.unlock()
	a.handleRecovery(r)
}

// HandleOwnerRecord acts on an attempt to read the archive's owner record. restore is nil unless the
// owner has declared this cluster lost.
func (a *Agent) HandleOwnerRecord(restore *identity.Failover) {
	if restore != nil {
		a.HandleRecovery(restore)
	}
	a.isOwnerUnread.Store(false)
}

// isAwaitingOwnerRecord reports whether writes must wait for this process's first read of the
// archive's owner record. An archive that hangs delays them only briefly.
func (a *Agent) isAwaitingOwnerRecord() bool {
	return a.isOwnerUnread.Load() && a.host.Now().Sub(a.gate.opened) < wakeCheckTimeout
}

// handleRecoveryNews acts on the recoveries in a call or a reply.
func (a *Agent) handleRecoveryNews(m *message) {
	if a.leaving {
		return
	}
	if m.Cluster == a.host.Identity.ClusterID {
		a.adoptRecoveries(m.Recoveries)
		for _, cluster := range m.VoidRecoveries {
			// Adopting whole lists would make members with full lists exchange them forever.
			if a.hasHeard(cluster) {
				a.noteVoidRecovery(cluster)
			}
		}
	}
	a.handleRecovery(m.Recovery)
	a.settleRecoveries()
}

// handleRecovery asks the other members about r, if r is news to this member. r may be nil.
func (a *Agent) handleRecovery(r *identity.Failover) {
	id := a.id.Load()
	if r == nil || r.Former != id.ClusterID || a.leaving || fencingFailover(id) != nil {
		return
	}
	if a.hasHeard(r.Cluster) || len(a.heardRecoveries) == maxHeardRecoveries || a.dismissIfVoid(r) {
		return
	}
	st := a.host.Status()
	if !r.IsRestore() && isNewcomer(id, st, r) {
		// This member may be the replacement of the survivor. It hears of r again after it has
		// caught up, unless r is void.
		return
	}
	a.host.Logger.Warn("this cluster may have been recovered without this node; asking the other members",
		"survivor", r.Head, "their_cluster", r.Cluster)
	heard := &heardRecovery{Failover: r}
	a.heardRecoveries = append(a.heardRecoveries, heard)
	for _, m := range a.membersToAsk(r, st) {
		heard.openCalls++
		a.queueCall(m, message{Step: stepRecovery, Recovery: r}, func(*message) {
			heard.openCalls--
			a.settleRecoveries()
		})
	}
	a.settleRecoveries()
}

// membersToAsk returns the nodes that may know that recovery r is void.
func (a *Agent) membersToAsk(r *identity.Failover, st *raft.Status) []identity.Member {
	if len(st.Members.Members) == 0 {
		// This node is still fetching its first snapshot.
		return a.withoutSelf(slices.Concat(r.Members, r.Lost))
	}
	return a.otherMembers(st)
}

// otherMembers returns the members of this cluster except this node.
func (a *Agent) otherMembers(st *raft.Status) []identity.Member {
	return a.withoutSelf(memberListOf(st.Members))
}

func (a *Agent) withoutSelf(members memberList) (others []identity.Member) {
	for _, m := range members {
		if m.NodeID != a.host.Identity.NodeID {
			others = append(others, m.Member)
		}
	}
	return others
}

// dismissIfVoid reports whether recovery r is void, and records that if it is certain.
func (a *Agent) dismissIfVoid(r *identity.Failover) bool {
	id, st := a.id.Load(), a.host.Status()
	switch {
	case slices.Contains(id.VoidRecoveries, r.Cluster):
		return true
	case r.IsRestore():
		return false
	case a.host.Pulses.hasSurvivorRunSince(r):
		a.noteVoidRecovery(r.Cluster)
		return true
	case isVoid(id, st, r):
		// The survivor was removed. If the removal is rolled back, a later call fences this member.
		if !st.MembersPending {
			a.noteVoidRecovery(r.Cluster)
		}
		return true
	}
	return false
}

// noteVoidRecovery records that the recovery that created a cluster is void.
func (a *Agent) noteVoidRecovery(cluster string) {
	next := *a.id.Load()
	if slices.Contains(next.VoidRecoveries, cluster) {
		return
	}
	a.host.Logger.Warn("ignoring a void recovery of this cluster", "their_cluster", cluster)
	next.AddVoidRecovery(cluster)
	a.id.Store(&next)
	a.unsaved = true
	a.saveFence()
}

func (a *Agent) hasHeard(cluster string) bool {
	return slices.ContainsFunc(a.heardRecoveries, func(h *heardRecovery) bool { return h.Cluster == cluster })
}

// settleRecoveries drops the recoveries that have become void. It then fences this member if a
// recovery remains that no other member has objected to, and lifts the fence if none remains.
func (a *Agent) settleRecoveries() {
	if a.leaving || fencingFailover(a.id.Load()) != nil {
		return
	}
	var remaining []*heardRecovery
	var fence *identity.Failover
	for _, h := range a.heardRecoveries {
		if a.dismissIfVoid(h.Failover) {
			continue
		}
		remaining = append(remaining, h)
		if h.openCalls == 0 && (fence == nil || h.Failover == a.Fenced()) {
			fence = h.Failover
		}
	}
	a.heardRecoveries = remaining
	a.mayBeRecovered.Store(len(remaining) > 0)
	switch {
	case fence == a.Fenced():
	case fence == nil:
		a.liftFence()
	default:
		a.fence(fence)
	}
}

// liftFence lets this member continue in its cluster.
func (a *Agent) liftFence() {
	next := *a.id.Load()
	a.host.Logger.Warn("the recovery that fenced this node is void; following the leader again",
		"their_cluster", next.Fenced.Cluster)
	next.Fenced = nil
	a.fencedKeys.Store(nil)
	a.id.Store(&next)
	a.unsaved = true
	a.saveFence()
}

// spreadRecovery sends the recovery that has fenced this member to the other members, whose replies
// show whether it has become void.
func (a *Agent) spreadRecovery(r *identity.Failover, st *raft.Status) {
	for _, m := range a.membersToAsk(r, st) {
		if a.contactIfDue(contactKey{m, r.Cluster}, usualPause) != nil {
			a.queueCall(m, message{Step: stepRecovery, Recovery: r}, func(*message) {})
		}
	}
}

// recoveryFault describes the fence of recovery r.
func recoveryFault(r *identity.Failover) condition.Report {
	if r.IsRestore() {
		return condition.Report{Code: condition.FencedByRecovery, Message: fmt.Sprintf("this node is fenced: the ledger was "+
			"restored at %s as cluster %s, which has taken the archive and declared this cluster lost; stop this node, and "+
			"run scribe reconcile --from with its directory there; if that was a mistake, run scribe recover --unfence",
			r.Time.Format(time.RFC3339), r.Cluster)}
	}
	return condition.Report{Code: condition.FencedByRecovery, Message: fmt.Sprintf("this node is fenced: node %d was recovered "+
		"without it at %s, and the ledger continued as cluster %s; run scribe reconcile there, and then join again with an "+
		"empty directory; if that was a rehearsal, start the original node %d, or run scribe recover --unfence",
		r.Head, r.Time.Format(time.RFC3339), r.Cluster, r.Head)}
}

// startCheck is the search for a recovery that a member makes when it starts. It is written under
// Agent.mu.
type startCheck struct {
	began     time.Time // zero until the calls are made
	openCalls int
	// hasMissingMember indicates that a member has not responded as a part of this cluster.
	hasMissingMember bool
}

// checkAtStart asks each other member once whether this cluster has been recovered. Writes on a
// leader wait for the replies, and for the archive's notices if a member is missing. Otherwise the
// former majority could elect a leader and accept a write before the news reaches it.
func (a *Agent) checkAtStart(st *raft.Status) {
	check, now := &a.startCheck, a.host.Now()
	if check.began.IsZero() && canBeFenced(st.Members) {
		check.began = now
		for _, m := range a.otherMembers(st) {
			check.openCalls++
			a.queueCall(m, message{Step: stepRecovery}, func(reply *message) {
				check.openCalls--
				if reply == nil || reply.Cluster != a.host.Identity.ClusterID {
					check.hasMissingMember = true
				}
				a.updateStartCheck()
			})
		}
	}
	a.updateStartCheck()
}

// updateStartCheck lets writes proceed once the check has ended or timed out, or if none is needed.
func (a *Agent) updateStartCheck() {
	check := &a.startCheck
	awaitsNotices := check.hasMissingMember && !a.host.HasReadNotices()
	isOpen := check.openCalls > 0 || awaitsNotices
	if !isOpen || a.host.Now().Sub(check.began) >= wakeCheckTimeout {
		a.isStarting.Store(false)
	}
}
