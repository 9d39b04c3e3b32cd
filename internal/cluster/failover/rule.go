package failover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// memberList is a list of members, sorted by ID.
type memberList []identity.RegionMember

func memberListOf(members raft.Membership) (out memberList) {
	for _, m := range members.Members {
		out = append(out, identity.RegionMember{Member: identity.Member{NodeID: m.ID, RaftAddr: m.RaftAddr, HTTPAddr: m.HTTPAddr},
			Region: m.Region, Voter: !m.Role.IsNonVoting()})
	}
	return out
}

func (r memberList) filter(holds func(identity.RegionMember) bool) memberList {
	return slices.DeleteFunc(append(memberList{}, r...), func(m identity.RegionMember) bool { return !holds(m) })
}

func (r memberList) voters() memberList {
	return r.filter(func(m identity.RegionMember) bool { return m.Voter })
}

func (r memberList) inRegion(region string) memberList {
	return r.filter(func(m identity.RegionMember) bool { return m.Region == region })
}

func (r memberList) outsideRegion(region string) memberList {
	return r.filter(func(m identity.RegionMember) bool { return m.Region != region })
}

func (r memberList) withIDs(ids []uint64) memberList {
	return r.filter(func(m identity.RegionMember) bool { return slices.Contains(ids, m.NodeID) })
}

func (r memberList) without(others memberList) memberList {
	return r.filter(func(m identity.RegionMember) bool { return !others.has(m.NodeID) })
}

func (r memberList) has(id uint64) bool {
	return slices.ContainsFunc(r, func(m identity.RegionMember) bool { return m.NodeID == id })
}

func (r memberList) String() string {
	return humanize.NodesOf(r, func(m identity.RegionMember) uint64 { return m.NodeID })
}

// homeRegion returns the region with a majority of the voters, if there is one.
func (r memberList) homeRegion() (region string, ok bool) {
	voters := r.voters()
	for _, m := range voters {
		if 2*len(voters.inRegion(m.Region)) > len(voters) {
			return m.Region, true
		}
	}
	return "", false
}

// electorate returns the members that decide a failover. These are the members outside the home
// region, or all members if there is no home region. The electorate does not depend on which
// members respond, so any two of its majorities intersect. Learners without a region are excluded:
// they may be mere placeholders, as in a failback, and could not grant a lease.
func (r memberList) electorate() memberList {
	r = r.filter(func(m identity.RegionMember) bool { return m.Voter || m.Region != "" })
	if home, ok := r.homeRegion(); ok {
		return r.outsideRegion(home)
	}
	return r
}

// hasMajority reports whether the argument some contains more than half of the members of r.
func (r memberList) hasMajority(some memberList) bool { return 2*len(r.without(some)) < len(r) }

// candidatesFor returns the members that survive a failover to region if they respond. The home
// region is abandoned entirely, because any member still responding there is beyond the failed
// link.
func (r memberList) candidatesFor(region string) memberList {
	if home, ok := r.homeRegion(); ok && home == region {
		return r
	}
	return r.electorate()
}

// survey holds the members' responses to one step of an attempt.
type survey struct {
	members memberList
	reports map[uint64]*report
}

func (s *survey) respondingMembers() memberList {
	return s.members.filter(func(m identity.RegionMember) bool { return s.reports[m.NodeID] != nil })
}

func (s *survey) survivorsFor(region string) memberList {
	return s.members.candidatesFor(region).without(s.members.without(s.respondingMembers()))
}

// acceptedDecision returns the decision accepted with the highest ballot. It returns nil if no
// decision was accepted, or if the highest ballot was an abort.
func (s *survey) acceptedDecision() *identity.Decision {
	var last identity.Promise
	for _, m := range s.respondingMembers() {
		if p := s.reports[m.NodeID].Promise; p.Accepted.Compare(last.Accepted) > 0 {
			last = p
		}
	}
	return last.Decision
}

// livenessEvidence explains why the former cluster does not appear lost, or returns "".
func (s *survey) livenessEvidence() string {
	active := s.respondingMembers().filter(func(m identity.RegionMember) bool { return !s.reports[m.NodeID].Promise.Halted })
	for _, m := range active {
		if leader := s.reports[m.NodeID].Leader; leader != 0 {
			return fmt.Sprintf("the ledger has a leader: node %d follows node %d", m.NodeID, leader)
		}
	}
	if s.members.voters().hasMajority(active) {
		return "a majority of the voters is responding and may elect a leader"
	}
	return ""
}

// majorityShortfall explains why too few members are participating, or returns "".
func (s *survey) majorityShortfall(present memberList) string {
	all := s.members.electorate()
	if all.hasMajority(present) {
		return ""
	}
	absent := all.without(present)
	return fmt.Sprintf("only %d of the %d members that decide a failover are participating, so the others (%s) "+
		"could create a second ledger",
		len(all)-len(absent), len(all), absent)
}

// chooseHead returns the survivor whose log is taken over, preferring region in a tie. Last term
// and index alone are not enough, because the survivors are not a majority of the voters: a log
// that ends in a higher term may lack entries that a still later leader committed.
func (s *survey) chooseHead(survivors memberList, region string) uint64 {
	at := func(m identity.RegionMember) Position { return s.reports[m.NodeID].Position }
	base := at(slices.MaxFunc(survivors, func(a, b identity.RegionMember) int { return cmp.Compare(at(a).Commit, at(b).Commit) }))
	complete := survivors.filter(func(m identity.RegionMember) bool {
		p := at(m)
		return p.Commit == base.Commit || (p.Last >= base.Commit && (p.LastTerm == base.LastTerm || p.LastTerm >= base.Term))
	})
	return slices.MaxFunc(append(complete.inRegion(region), complete...), func(a, b identity.RegionMember) int {
		return cmp.Or(cmp.Compare(at(a).LastTerm, at(b).LastTerm), cmp.Compare(at(a).Last, at(b).Last))
	}).NodeID
}

// makeDecision returns the decision to propose and the objections that Request.Force overrode. A
// new decision has no cluster or time yet. For an abort the decision is nil.
func (s *survey) makeDecision(r Request) (d *identity.Decision, overruled []string, err error) {
	// As in Paxos, a decision that any member has accepted may be final, so it is proposed again.
	d = s.acceptedDecision()

	// Without a majority of the current electorate, two attempts could create two clusters. Without
	// a majority of each electorate that a leader has declared, that leader could still hold a
	// lease and accept writes beside the new cluster (see electorate.go). An abort creates no
	// cluster, so it needs only the first majority.
	objections := []string{s.majorityShortfall(s.respondingMembers())}
	if objections[0] == "" && !r.Abort {
		objections[0] = s.declaredShortfall()
	}

	switch {
	case d != nil && r.Abort:
		return nil, nil, conflictError("the failover to region %s may already be decided and cannot be aborted; run scribe "+
			"region failover to finish it", d.Region)
	case d != nil && s.reports[d.Head] == nil && r.Finish:
		// The command is waiting for a decided failover, whose head may only be restarting into its
		// new cluster. A Force from the first request must not replace the decision now.
		return nil, nil, interruptedError("node %d, whose log the new cluster would use, does not respond", d.Head)
	case d != nil && s.reports[d.Head] == nil:
		// The accepted decision cannot be carried out without its head. Replacing it needs Force,
		// because the head may already have created its cluster.
		objections = append(objections, fmt.Sprintf("a failover using the log of node %d may already be decided, and that node does not respond", d.Head))
		d = nil
	case d == nil && !r.Abort:
		// A new decision abandons the former cluster, so that cluster must appear lost.
		objections = append(objections, s.livenessEvidence())
	}

	overruled = slices.DeleteFunc(objections, func(doubt string) bool { return doubt == "" })
	if len(overruled) > 0 && !r.Force {
		return nil, nil, conflictError("%s; use --force to proceed anyway", strings.Join(overruled, "; "))
	}
	if d != nil || r.Abort {
		// An accepted decision is proposed unchanged, and an abort needs no decision.
		return d, overruled, nil
	}

	// The operator has agreed to a plan with these survivors. Fewer of them may have fewer entries.
	survivors := s.survivorsFor(r.Region)
	if gone := s.members.withIDs(r.Survivors).without(survivors); len(gone) > 0 {
		return nil, nil, interruptedError("no longer getting a response from %s, which the plan relies on", gone)
	}

	// Only the survivors in the chosen region become voters, and the new cluster needs at least one.
	if len(survivors.inRegion(r.Region)) == 0 {
		return nil, nil, conflictError("no member of region %q is participating; choose another region with --to", r.Region)
	}

	// The new cluster continues the head's whole log, in a term that no survivor has seen.
	d = &identity.Decision{Region: r.Region, Head: s.chooseHead(survivors, r.Region)}
	d.Index = s.reports[d.Head].Last
	for _, m := range survivors {
		d.Members, d.Term = append(d.Members, m.NodeID), max(d.Term, s.reports[m.NodeID].Term+1)
	}
	return d, overruled, nil
}

// buildPlan describes a decision for the operator.
func (s *survey) buildPlan(d *identity.Decision) *Plan {
	survivors := s.members.withIDs(d.Members)
	p := &Plan{Region: d.Region, NewCluster: d.Cluster, Head: d.Head, Lost: s.members.without(survivors)}
	var committed uint64
	for _, r := range s.reports {
		committed = max(committed, r.Commit, r.HeardCommit)
	}
	for _, m := range survivors {
		m.Voter = m.Region == d.Region
		shown := Survivor{RegionMember: m}
		if r := s.reports[m.NodeID]; r != nil {
			progress := r.Progress
			progress.Behind = committed - min(committed, r.Last)
			shown.Progress, p.Size = &progress, max(p.Size, r.Size)
		}
		p.Survivors = append(p.Survivors, shown)
	}
	return p
}
