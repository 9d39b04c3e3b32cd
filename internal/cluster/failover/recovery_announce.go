package failover

import (
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// This file has the part of a cluster that scribe recover has created. It tells the former members,
// and reports if they regard the recovery as void.

// recentRecovery is how long after a recovery the former members are called every second. Most of
// them never return, so they are called every minute after that. A member that starts does not
// depend on these calls, because it asks the survivor and reads the archive.
const recentRecovery = 7 * 24 * time.Hour

// A standing is what the last call has shown about a member that a recovery has left behind.
type standing uint8

const (
	standingUnknown  standing = iota // no call has ended, or the member is asking the others
	standingAbsent                   // it does not respond as a member of the former cluster
	standingFenced                   // it has stopped serving
	standingContinue                 // the recovery is void for it
)

// Recoveries returns the recoveries that have led to this cluster and fence their former members,
// newest first.
func (a *Agent) Recoveries() []*identity.Failover { return a.id.Load().Recoveries }

// recoveryFor returns the recovery that has ended a cluster, or nil if this member knows of none.
func recoveryFor(id *identity.Record, cluster string) *identity.Failover {
	for _, r := range append([]*identity.Failover{id.Fenced}, id.Recoveries...) {
		if r != nil && r.IsRecovery && r.Former == cluster {
			return r
		}
	}
	return nil
}

// adoptRecoveries stores another member's list of recoveries, if this member has joined after them.
func (a *Agent) adoptRecoveries(recoveries []*identity.Failover) {
	if len(recoveries) > len(a.Recoveries()) {
		_ = a.amendIdentity(func(id *identity.Record) { id.Recoveries = recoveries }) // retried at the next start
	}
}

// formerMembers returns the members that r has left behind, except those whose address now belongs
// to a member of this cluster.
func formerMembers(r *identity.Failover, st *raft.Status) memberList {
	return memberList(r.Lost).filter(func(lost identity.RegionMember) bool {
		return !slices.ContainsFunc(st.Members.Members, func(m raft.Member) bool { return m.RaftAddr == lost.RaftAddr })
	})
}

// announceRecoveries makes the periodic calls to the members that recoveries have left behind.
func (a *Agent) announceRecoveries(st *raft.Status) {
	for _, r := range a.Recoveries() {
		for _, m := range formerMembers(r, st) {
			a.announceRecovery(m.Member, r)
		}
	}
}

func (a *Agent) announceRecovery(to identity.Member, r *identity.Failover) {
	key, pause := contactKey{to, r.Cluster}, usualPause
	hasDecided := a.standingOf(to, r) == standingFenced || a.standingOf(to, r) == standingContinue
	if hasDecided || a.host.TimeOfDay().Sub(r.Time) > recentRecovery {
		pause = idlePause
	}
	c := a.contactIfDue(key, pause)
	if c == nil {
		return
	}
	a.queueCall(to, message{Step: stepRecovery, Recovery: r}, func(reply *message) {
		was := c.standing
		c.standing = standingIn(reply, r)
		if c.standing == standingFenced && was != standingFenced {
			a.host.Logger.Info("member of the former cluster acknowledged that it is fenced", "node", to.NodeID)
		}
	})
}

// standingIn interprets the reply to an announcement of r. The reply may be nil.
func standingIn(reply *message, r *identity.Failover) standing {
	switch {
	case reply == nil || reply.Cluster != r.Former:
		return standingAbsent
	case reply.Fenced:
		return standingFenced
	case slices.Contains(reply.VoidRecoveries, r.Cluster):
		return standingContinue
	}
	return standingUnknown
}

func (a *Agent) standingOf(m identity.Member, r *identity.Failover) standing {
	if c := a.contacts[contactKey{m, r.Cluster}]; c != nil {
		return c.standing
	}
	return standingUnknown
}

// VoidRecovery reports that a former cluster keeps serving beside this one, or returns the zero
// Report. This cluster is not fenced in return, because it is usually a rehearsal.
func (a *Agent) VoidRecovery() condition.Report {
	if len(a.Recoveries()) == 0 {
		return condition.Report{}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.Recoveries() {
		for _, m := range r.Lost {
			if a.standingOf(m.Member, r) == standingContinue {
				return condition.Report{Code: condition.RecoveryVoid, Message: fmt.Sprintf("the former cluster %s still serves "+
					"the ledger at %s: its members have removed node %d, or have seen it run after this copy was made, or an "+
					"operator has lifted their fence; unless this is a rehearsal, stop one of the two clusters",
					r.Former, m.HTTPAddr, r.Head)}
			}
		}
	}
	return condition.Report{}
}

// recoveryToPost returns the recovery that this member should post in the archive, or nil. Only
// the survivor posts. It waits for its first calls, so that a rehearsal that production rejects
// leaves production's archive unchanged.
func (a *Agent) recoveryToPost() *identity.Failover {
	id := &a.host.Identity
	recoveries := a.Recoveries()
	if len(recoveries) == 0 || recoveries[0].Head != id.NodeID {
		return nil
	}
	r := recoveries[0]
	a.mu.Lock()
	defer a.mu.Unlock()
	// A member that responds but never decides, as on a full disk, must not keep the news from others.
	hasWaited := a.host.Now().Sub(a.gate.opened) > 2*CallTimeout
	for _, m := range formerMembers(r, a.host.Status()) {
		s := a.standingOf(m.Member, r)
		if s == standingContinue || (s == standingUnknown && !hasWaited) {
			return nil
		}
	}
	return r
}
