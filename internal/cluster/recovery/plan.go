package recovery

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// Plan is what a recovery will do, and what whoever decides on it should know.
type Plan struct {
	// Nothing is to be done: the directory is what was asked for already.
	Nothing bool
	// ClusterID names the new cluster.
	ClusterID string
	// Alone says that the node becomes the only member; else all members stay, at the addresses in Members.
	Alone   bool
	Members []bootstrap.Founder
	// Lost are the members that the new cluster does not have.
	Lost  []raft.Member
	Notes []string

	entry *identity.MembersEntry
	moved []identity.MovedMember
}

// makePlan decides what becomes of a survivor. With members, which are sorted and have this node among them, it is about
// new addresses, unless this node is the only one of them. fresh names the cluster of a node that is left alone. It does no
// I/O. The error is a *identity.RefusedError without a directory.
func makePlan(s *Survivor, members []bootstrap.Founder, fresh raft.ClusterID) (*Plan, error) {
	self := slices.IndexFunc(members, func(f bootstrap.Founder) bool { return f.NodeID == s.Identity.NodeID })
	switch {
	case len(members) > 0 && self < 0:
		return nil, refused("it is node %d's, and the members %s are without that; give the list of all members", s.Identity.NodeID,
			bootstrap.List(members))
	case s.Last == 0:
		return nil, refused("it holds nothing of the ledger yet; recover another member, or start this node as it was meant to")
	case s.Identity.Unfinished() && len(members) > 1:
		return nil, refused("its recovery into a cluster of one was cut short; start the node, or finish it without a list of members")
	case len(members) > 1:
		return planMove(s, members)
	}
	addr := s.RaftAddr
	if len(members) == 1 {
		addr = members[0].RaftAddr
	}
	return planAlone(s, addr, len(members) == 1, fresh)
}

const originNote = "checkpoints get a new origin and key, unless a node that has the ledger's key is first started with --last-checkpoint: " +
	"the newest one that anybody was shown"

func refused(format string, args ...any) error {
	return &identity.RefusedError{Reason: "it cannot be recovered: " + fmt.Sprintf(format, args...)}
}

// planAlone makes a cluster of one. All of the log counts: each entry may have been acknowledged by a leader that had it from
// a majority, and nobody is left to tell.
func planAlone(s *Survivor, addr string, listed bool, fresh raft.ClusterID) (*Plan, error) {
	id := s.Identity.NodeID
	p := &Plan{ClusterID: fresh.String(), Alone: true, Members: []bootstrap.Founder{{NodeID: id, RaftAddr: addr}}}
	self, known := s.Members.Get(id)
	if s.Identity.Unfinished() || (!s.fromCopy && len(s.Members.Members) == 1 && s.Members.SoleVoter(id) && (!listed || addr == self.RaftAddr)) {
		p.Nothing, p.ClusterID = true, s.Identity.ClusterID
		return p, nil
	}
	if s.Last >= raft.MaxIndex || s.Term >= raft.MaxTerm {
		return nil, refused("no entry can follow entry %d of term %d", s.Last, s.Term)
	}
	switch {
	case !known:
		p.Notes = append(p.Notes, fmt.Sprintf("node %d was removed from the cluster, or never a member: what was written without it is missing",
			id))
	case self.Role.Learns():
		p.Notes = append(p.Notes, fmt.Sprintf("node %d is a %s and had no vote: it may have been behind", id, self.Role))
	case self.Instance != 0 && self.Instance != uint64(s.Identity.Instance):
		p.Notes = append(p.Notes, fmt.Sprintf("the members knew node %d with other data than this: it may lack much", id))
	}
	if listed {
		p.moved = []identity.MovedMember{{NodeID: id, RaftAddr: addr}}
	}
	next := s.Members.Alone(raft.Member{ID: id, Instance: uint64(s.Identity.Instance), RaftAddr: addr, HTTPAddr: self.HTTPAddr,
		Region: self.Region})
	p.entry = &identity.MembersEntry{Index: s.Last + 1, Term: s.Term + 1, Members: raft.AppendMembership(nil, next)}
	for _, m := range s.Members.Members {
		if m.ID != id {
			p.Lost = append(p.Lost, m)
		}
	}
	if s.Commit < s.Last {
		p.Notes = append(p.Notes, fmt.Sprintf("what is in the log behind entry %d may never have been confirmed to anybody: it is kept, so a write "+
			"whose outcome was unknown may turn out to be there", s.Commit))
	}
	if len(p.Lost) > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("the others may have had more than entry %d of term %d, and that is lost; where another "+
			"member's directory is left, recover the one whose log ends in the higher term, or in the same one with the higher entry", s.Last, s.LastTerm))
	}
	p.Notes = append(p.Notes, originNote)
	return p, nil
}

// planMove keeps the members and gives them addresses. The log stays as it is, with every vote: the members elect a leader as
// ever, whose log holds all that was committed, and record the addresses through it. So each of them may be recovered by
// itself, and one that is not yet is like one that is down.
func planMove(s *Survivor, members []bootstrap.Founder) (*Plan, error) {
	p := &Plan{ClusterID: recoveredCluster(s.Identity.ClusterID, members).String(), Members: members}
	if s.Identity.Recovered != nil && slices.Equal(s.Identity.Listed(), members) && s.dials(members) {
		p.Nothing, p.ClusterID = true, s.Identity.ClusterID
		return p, nil
	}
	votes := make(map[uint64]bool)
	for _, m := range s.Members.Members {
		votes[m.ID] = slices.ContainsFunc(members, func(f bootstrap.Founder) bool { return f.NodeID == m.ID })
		if !votes[m.ID] {
			p.Lost = append(p.Lost, m)
		}
	}
	if s.Members.Tally(votes) != raft.VoteWon {
		return nil, refused("its members are %s, and those of the list are no majority of the voters among them; recover one alone, without "+
			"a list, and have the others join it with empty directories", idList(s.Members.Members))
	}
	for _, f := range members {
		m, known := s.Members.Get(f.NodeID)
		if !known {
			p.Notes = append(p.Notes, fmt.Sprintf("node %d is no member as far as is known here: that is right if it joined while this node was away",
				f.NodeID))
		}
		to := identity.MovedMember{NodeID: f.NodeID, RaftAddr: f.RaftAddr}
		if m.RaftAddr != f.RaftAddr {
			to.Was = m.RaftAddr
		}
		p.moved = append(p.moved, to)
	}
	if len(p.Lost) > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("the list is without %s, a member still: remove it when the others have a leader", idList(p.Lost)))
	}
	p.Notes = append(p.Notes, "run this with the same list on the directory of each member: the id of the cluster follows from the list, and must be "+
		"the same everywhere", originNote)
	return p, nil
}

// dials says whether the node looks for each of these members at that address already.
func (s *Survivor) dials(members []bootstrap.Founder) bool {
	return !slices.ContainsFunc(s.dialled, func(m raft.Member) bool {
		return slices.ContainsFunc(members, func(f bootstrap.Founder) bool { return f.NodeID == m.ID && f.RaftAddr != m.RaftAddr })
	})
}

// recoveredCluster is the id of the cluster that members make who are given new addresses: the same on each of them, without a
// word between them, and another one than that of a copy which lives on at the old addresses.
func recoveredCluster(before string, members []bootstrap.Founder) raft.ClusterID {
	sum := sha256.Sum256([]byte("scribe cluster\n" + bootstrap.List(members) + "\nrecovered " + before))
	return raft.ClusterID(sum[:16])
}

func idList(members []raft.Member) string {
	var ids []string
	for _, m := range members {
		ids = append(ids, fmt.Sprint(m.ID))
	}
	if len(ids) == 1 {
		return "node " + ids[0]
	}
	return "nodes " + strings.Join(ids, ", ")
}
