package failover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// roll is the members of a cluster, by ascending id.
type roll []identity.RegionMember

func rollOf(members raft.Membership) (out roll) {
	for _, m := range members.Members {
		out = append(out, identity.RegionMember{Member: identity.Member{NodeID: m.ID, RaftAddr: m.RaftAddr, HTTPAddr: m.HTTPAddr},
			Region: m.Region, Voter: !m.Role.Learns()})
	}
	return out
}

func (r roll) where(holds func(identity.RegionMember) bool) roll {
	return slices.DeleteFunc(append(roll{}, r...), func(m identity.RegionMember) bool { return !holds(m) })
}

func (r roll) voters() roll { return r.where(func(m identity.RegionMember) bool { return m.Voter }) }

func (r roll) in(region string) roll {
	return r.where(func(m identity.RegionMember) bool { return m.Region == region })
}

func (r roll) outside(region string) roll {
	return r.where(func(m identity.RegionMember) bool { return m.Region != region })
}

func (r roll) among(ids []uint64) roll {
	return r.where(func(m identity.RegionMember) bool { return slices.Contains(ids, m.NodeID) })
}

func (r roll) without(others roll) roll {
	return r.where(func(m identity.RegionMember) bool { return !others.has(m.NodeID) })
}

func (r roll) has(id uint64) bool {
	return slices.ContainsFunc(r, func(m identity.RegionMember) bool { return m.NodeID == id })
}

func (r roll) String() string {
	names := make([]string, len(r))
	for i, m := range r {
		names[i] = fmt.Sprint("node ", m.NodeID)
	}
	return strings.Join(names, ", ")
}

// home is the region with a majority of the voters, if there is one.
func (r roll) home() (region string, ok bool) {
	voters := r.voters()
	for _, m := range voters {
		if 2*len(voters.in(m.Region)) > len(voters) {
			return m.Region, true
		}
	}
	return "", false
}

// electorate are the members that decide a fail-over: those outside the home region, or all where the voters are spread. It does not
// depend on who answers, so any two majorities of it share a member. A learner without a region is left out: it may only have
// a place kept for it, as in a fail-back, and could grant no lease.
func (r roll) electorate() roll {
	r = r.where(func(m identity.RegionMember) bool { return m.Voter || m.Region != "" })
	if home, ok := r.home(); ok {
		return r.outside(home)
	}
	return r
}

// hasMajority says whether more than half of r are among some.
func (r roll) hasMajority(some roll) bool { return 2*len(r.without(some)) < len(r) }

// candidates are the members that go on, if they answer, in a fail-over to a region. A home region is left as a whole: what still answers
// there is behind the line that has failed.
func (r roll) candidates(region string) roll {
	if home, ok := r.home(); ok && home == region {
		return r
	}
	return r.electorate()
}

// survey is what the members have answered to one step of an attempt.
type survey struct {
	members roll
	reports map[uint64]*report
}

func (s *survey) answered() roll {
	return s.members.where(func(m identity.RegionMember) bool { return s.reports[m.NodeID] != nil })
}

func (s *survey) survivors(region string) roll {
	return s.members.candidates(region).without(s.members.without(s.answered()))
}

// accepted returns the decision that was accepted under the highest ballot; nil for none, and after an abort.
func (s *survey) accepted() *identity.Decision {
	var last identity.Promise
	for _, m := range s.answered() {
		if p := s.reports[m.NodeID].Promise; p.Accepted.Compare(last.Accepted) > 0 {
			last = p
		}
	}
	return last.Decision
}

// signOfLife says why the former cluster does not look lost; empty when it does.
func (s *survey) signOfLife() string {
	active := s.answered().where(func(m identity.RegionMember) bool { return !s.reports[m.NodeID].Promise.Halted })
	for _, m := range active {
		if leader := s.reports[m.NodeID].Leader; leader != 0 {
			return fmt.Sprintf("the ledger has a leader: node %d knows node %d as such", m.NodeID, leader)
		}
	}
	if s.members.voters().hasMajority(active) {
		return "a majority of the voters answers, and may elect a leader"
	}
	return ""
}

// lackOfMajority says why those who take part are too few; empty when they are enough.
func (s *survey) lackOfMajority(present roll) string {
	all := s.members.electorate()
	if all.hasMajority(present) {
		return ""
	}
	absent := all.without(present)
	return fmt.Sprintf("only %d of the %d members that decide a fail-over take part, so the others (%s) could make a second ledger",
		len(all)-len(absent), len(all), absent)
}

// head returns the survivor whose log goes on; among equals one of the region. The last term and index alone do not tell, since the
// survivors are no majority of the voters: a log that ends in a higher term may lack what a still later leader has committed.
func (s *survey) head(survivors roll, region string) uint64 {
	at := func(m identity.RegionMember) Position { return s.reports[m.NodeID].Position }
	base := at(slices.MaxFunc(survivors, func(a, b identity.RegionMember) int { return cmp.Compare(at(a).Commit, at(b).Commit) }))
	complete := survivors.where(func(m identity.RegionMember) bool {
		p := at(m)
		return p.Commit == base.Commit || p.Last >= base.Commit && (p.LastTerm == base.LastTerm || p.LastTerm >= base.Term)
	})
	return slices.MaxFunc(append(complete.in(region), complete...), func(a, b identity.RegionMember) int {
		return cmp.Or(cmp.Compare(at(a).LastTerm, at(b).LastTerm), cmp.Compare(at(a).Last, at(b).Last))
	}).NodeID
}

// decide returns the decision to go on with, and what Request.Force has overruled. A new decision has no cluster and no time yet; that of an
// abort is nil.
func (s *survey) decide(r Request) (d *identity.Decision, overruled []string, err error) {
	d = s.accepted()
	doubts := []string{s.lackOfMajority(s.answered())}
	switch {
	case d != nil && r.Abort:
		return nil, nil, refused("the fail-over to region %s may be decided, and cannot be aborted; scribe region failover finishes it", d.Region)
	case d != nil && s.reports[d.Head] == nil && r.Finish:
		return nil, nil, interrupted("node %d, whose log goes on, does not answer", d.Head)
	case d != nil && s.reports[d.Head] == nil:
		doubts = append(doubts, fmt.Sprintf("a fail-over with the log of node %d may be decided, and that node does not answer", d.Head))
		d = nil
	case d == nil && !r.Abort:
		doubts = append(doubts, s.signOfLife())
	}
	overruled = slices.DeleteFunc(doubts, func(doubt string) bool { return doubt == "" })
	if len(overruled) > 0 && !r.Force {
		return nil, nil, refused("%s; --force goes on all the same", strings.Join(overruled, "; "))
	}
	if d != nil || r.Abort {
		return d, overruled, nil
	}
	survivors := s.survivors(r.Region)
	if gone := s.members.among(r.Survivors).without(survivors); len(gone) > 0 {
		return nil, nil, interrupted("no answer any more from %s, on which the plan has counted", gone)
	}
	if len(survivors.in(r.Region)) == 0 {
		return nil, nil, refused("no member of region %q takes part; name another region by --to", r.Region)
	}
	d = &identity.Decision{Region: r.Region, Head: s.head(survivors, r.Region)}
	d.Index = s.reports[d.Head].Last
	for _, m := range survivors {
		d.Members, d.Term = append(d.Members, m.NodeID), max(d.Term, s.reports[m.NodeID].Term+1)
	}
	return d, overruled, nil
}

// plan shows a decision to the operator.
func (s *survey) plan(d *identity.Decision) *Plan {
	survivors := s.members.among(d.Members)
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
