package failover

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// A lease from half of the electorate prevents every majority of that electorate from failing over.
// It does not stop a majority of an earlier electorate, which partitioned members may still
// consider current. The leader therefore changes the electorate in two phases. First, half of the
// current electorate records the next electorate (identity.Electorates). Every majority of the
// current electorate then contains a member that also requires a majority of the next electorate
// for a failover. Only then does the leader propose the change.

// electorSet is an electorate with its instances, sorted by ID.
type electorSet = []identity.Elector

func electorsOf(members raft.Membership) electorSet {
	set := electorSet{}
	for _, m := range memberListOf(members).electorate() {
		member, _ := members.Get(m.NodeID)
		set = append(set, identity.Elector{NodeID: m.NodeID, Instance: member.Instance})
	}
	return set
}

func isSameSet(a, b electorSet) bool { return slices.EqualFunc(a, b, identity.Elector.Is) }

// newElectorates returns the electorates that must be declared before the membership changes from
// current to target, including the electorate of the joint configuration in between. Nothing is
// needed if the current electorate is empty, because an empty electorate cannot fail over. Nor is
// anything needed while the members of a single-region cluster are recording their region's name.
func newElectorates(current, target raft.Membership) (sets []electorSet) {
	if namesOneRegion(slices.Concat(current.Members, target.Members)) {
		return nil
	}
	joint := raft.Membership{Members: slices.Clone(target.Members)}
	for _, m := range current.Members {
		at, stays := slices.BinarySearchFunc(joint.Members, m, compareIDs)
		switch {
		case m.Role.IsNonVoting():
		case stays:
			joint.Members[at].Role = raft.Voter
		default:
			joint.Members = slices.Insert(joint.Members, at, m)
		}
	}
	now := electorsOf(current)
	for _, next := range []electorSet{electorsOf(joint), electorsOf(target)} {
		if len(now) > 0 && !isSameSet(now, next) {
			sets = append(sets, next)
		}
	}
	return sets
}

func namesOneRegion(members []raft.Member) bool {
	names := map[string]bool{"": true}
	for _, m := range members {
		names[m.Region] = true
	}
	return len(names) <= 2
}

func compareIDs(a, b raft.Member) int { return cmp.Compare(a.ID, b.ID) }

// canBlockFailover reports whether the function agrees returns true for at least half of set, so
// that the other electors are not a majority.
func canBlockFailover(set electorSet, agrees func(identity.Elector) bool) bool {
	return 2*len(dissenters(set, agrees)) <= len(set)
}

func dissenters(set electorSet, agrees func(identity.Elector) bool) electorSet {
	return slices.DeleteFunc(slices.Clone(set), agrees)
}

func describeElectors(set electorSet) string {
	return humanize.NodesOf(set, func(e identity.Elector) uint64 { return e.NodeID })
}

// AddressesFirst returns target, unless it changes both addresses and the electorate. In that case
// it returns current with only the new addresses, because the leader needs them to reach the
// members that must approve the rest.
func AddressesFirst(current, target raft.Membership) raft.Membership {
	if target.Equal(current) || len(newElectorates(current, target)) == 0 {
		return target
	}
	moved := current
	moved.Members = slices.Clone(current.Members)
	for i := range moved.Members {
		if m, ok := target.Get(moved.Members[i].ID); ok {
			moved.Members[i].RaftAddr, moved.Members[i].HTTPAddr = m.RaftAddr, m.HTTPAddr
		}
	}
	if moved.Equal(current) {
		return target
	}
	return moved
}

// isObsolete reports whether a member's log has every change that a declaration led to. That is
// true once the member has applied an entry of a later term than the declaration's. It is also true
// once the member knows that a later electorate is committed, because any further change needs a
// new declaration.
func isObsolete(e *identity.Electorates, st *raft.Status, appliedTerm uint64) bool {
	return e.Term < appliedTerm ||
		(!st.MembersPending && st.MembersIndex > e.Index && len(e.Sets) > 0 && !isSameSet(electorsOf(st.Members), e.Sets[0]))
}

// declaredShortfall explains why the responding members are not a majority of each electorate that
// the leader last declared, or returns "".
func (s *survey) declaredShortfall() string {
	responds := func(e identity.Elector) bool {
		r := s.reports[e.NodeID]
		return r != nil && e.Is(identity.Elector{NodeID: e.NodeID, Instance: r.Instance})
	}
	for _, set := range s.declaredSets() {
		if len(set) == 0 {
			return "the leader was removing the last members that decide a failover, so it may accept writes without them"
		}
		if absent := dissenters(set, responds); 2*len(absent) >= len(set) {
			return fmt.Sprintf("the membership was changing, and the leader may still accept writes with the "+
				"confirmation of members that are not participating (%s)", describeElectors(absent))
		}
	}
	return ""
}

// declaredSets returns the electorates of the newest declaration that a responding member has.
func (s *survey) declaredSets() []electorSet {
	var newest *identity.Electorates
	for _, r := range s.reports {
		if r.Electorates.IsAfter(newest) {
			newest = r.Electorates
		}
	}
	if newest == nil {
		return nil
	}
	return newest.Sets
}

// isDeclared reports whether a member belongs to one of the declaredSets.
func (s *survey) isDeclared(id uint64) bool {
	return slices.ContainsFunc(slices.Concat(s.declaredSets()...), identity.Elector{NodeID: id}.Is)
}
