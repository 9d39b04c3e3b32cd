package recovery

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// A Plan describes what a recovery will do and what the operator should know.
type Plan struct {
	// Nothing indicates that the directory is already in the requested state.
	Nothing bool
	// ClusterID is the ID of the new cluster.
	ClusterID string
	// Alone indicates that the node becomes the only member. Otherwise all members stay, at the
	// addresses in Members.
	Alone   bool
	Members []bootstrap.InitialMember
	// Lost are the members that are not in the new cluster.
	Lost  []raft.Member
	Notes []string

	entry       *identity.MembersEntry
	moved       []identity.MovedMember
	endorsement *identity.Endorsement
	fence       *identity.Failover // nil unless the recovery fences Lost; Do sets its time
}

// Fences reports whether the members in Lost stop serving once they learn of the recovery.
func (p *Plan) Fences() bool { return p.fence != nil }

// makePlan plans a survivor's recovery without I/O. members must be sorted. If members includes
// other nodes, the plan changes their addresses. Otherwise the plan makes this node a single-node
// cluster with the ID fresh. Errors are *identity.RefusedError with an empty Dir.
func makePlan(s *Survivor, members []bootstrap.InitialMember, fresh raft.ClusterID) (*Plan, error) {
	self := slices.IndexFunc(members, func(f bootstrap.InitialMember) bool { return f.NodeID == s.Identity.NodeID })
	switch {
	case len(members) > 0 && self < 0:
		return nil, refusedError("the directory belongs to node %d, which is not among the members %s; list all members", s.Identity.NodeID,
			bootstrap.List(members))
	case s.Last == 0:
		return nil, refusedError("the directory holds no ledger data yet; recover another member, or start this node normally")
	case s.Identity.Unfinished() && len(members) > 1:
		return nil, refusedError("this node's recovery into a single-node cluster was interrupted; start the node, or finish the " +
			"recovery without a list of members")
	case len(members) > 1:
		return planMove(s, members)
	}
	addr := s.RaftAddr
	if len(members) == 1 {
		addr = members[0].RaftAddr
	}
	return planAlone(s, addr, len(members) == 1, fresh)
}

const originNote = "checkpoints get a new origin and signing key, unless a node that has the ledger's key " +
	"is first started with --last-checkpoint set to the newest checkpoint ever served"

// planOrigin decides whether the ledger's signing key may endorse the new origin. Clients that
// follow an endorsement leave the former origin permanently, so the recovered directory must be the
// only continuation of its cluster.
func (p *Plan) planOrigin(s *Survivor) {
	var obstacle string
	switch {
	case s.isCopy():
		obstacle = "the directory is a copy"
		p.Notes = append(p.Notes, "the entries written since the copy was made are missing; this directory cannot tell how many")
	case s.Identity.Fenced != nil:
		obstacle = "a failover or a recovery has already replaced this cluster"
	case s.Identity.Level() < identity.LevelEndorsement:
		obstacle = fmt.Sprintf("the cluster is below feature level %d", identity.LevelEndorsement)
	}
	if obstacle != "" {
		p.Notes = append(p.Notes, originNote, "verifying clients need the new key: the ledger's key does not endorse it, because "+obstacle)
		return
	}
	p.endorsement = &identity.Endorsement{Clusters: []string{s.Identity.ClusterID}}
	if before := s.Identity.Endorsement(); before != nil {
		p.endorsement.Clusters = slices.Concat(before.Clusters, p.endorsement.Clusters)
	}
	if p.entry != nil {
		p.endorsement.Index = p.entry.Index
	}
	p.Notes = append(p.Notes, originNote, "verifying clients follow the new origin if a node has the ledger's key at its first start; "+
		"if this directory is a copy, as in a rehearsal, add --from-copy")
}

// planFence decides whether the recovery fences the members that it leaves out. Like an
// endorsement, a fence declares that this directory is the only continuation of its cluster.
func (p *Plan) planFence(s *Survivor) {
	if len(p.Lost) == 0 {
		return
	}
	var obstacle string
	switch {
	case p.endorsement == nil:
		obstacle = "the ledger's key does not endorse the recovery"
	case s.Identity.Level() < identity.LevelDisasters:
		obstacle = fmt.Sprintf("the cluster is below feature level %d", identity.LevelDisasters)
	case !s.isMember():
		obstacle = "this directory is not one of their members"
	}
	if obstacle != "" {
		p.Notes = append(p.Notes, "the other members are not fenced, because "+obstacle+
			"; unless this is a rehearsal, keep them from running again")
		return
	}
	p.fence = describeRecovery(s, p)
	p.Notes = append(p.Notes, "the other members stop serving once they reach the new cluster or the archive; "+
		"if they return, keep their directories and run scribe reconcile")
}

// describeRecovery returns the record that tells the other members of the recovery.
func describeRecovery(s *Survivor, p *Plan) *identity.Failover {
	id := &s.Identity
	f := &identity.Failover{IsRecovery: true, Former: id.ClusterID, Cluster: p.ClusterID, Size: s.Entries, Root: s.Root,
		Index: s.Last, Term: p.entry.Term, Head: id.NodeID, Pulse: s.pulse, Instances: map[uint64]uint64{}}
	for _, m := range s.dialled {
		listed := identity.RegionMember{Region: m.Region, Voter: !m.Role.IsNonVoting(),
			Member: identity.Member{NodeID: m.ID, RaftAddr: m.RaftAddr, HTTPAddr: m.HTTPAddr}}
		if m.ID != id.NodeID {
			f.Lost = append(f.Lost, listed)
			f.Instances[m.ID] = m.Instance
			continue
		}
		listed.RaftAddr, listed.Voter = p.Members[0].RaftAddr, true
		f.Members, f.Region = []identity.RegionMember{listed}, m.Region
		f.Instances[m.ID] = uint64(id.Instance)
	}
	return f
}

// isMember reports whether the directory's own last configuration lists the directory.
func (s *Survivor) isMember() bool {
	self, isListed := s.Members.Get(s.Identity.NodeID)
	return isListed && (self.Instance == 0 || self.Instance == uint64(s.Identity.Instance))
}

func refusedError(format string, args ...any) error {
	return &identity.RefusedError{Reason: "the ledger cannot be recovered: " + fmt.Sprintf(format, args...)}
}

// planAlone plans a single-node cluster. The whole log is kept, because a leader may have
// acknowledged any entry and no member is left to confirm it. listed indicates that the operator
// gave addr, which then replaces the address in the log.
func planAlone(s *Survivor, addr string, listed bool, fresh raft.ClusterID) (*Plan, error) {
	id := s.Identity.NodeID
	p := &Plan{ClusterID: fresh.String(), Alone: true, Members: []bootstrap.InitialMember{{NodeID: id, RaftAddr: addr}}}
	self, known := s.Members.Get(id)

	// A repeated command changes nothing: either an interrupted recovery is already recorded, or
	// the node is already alone at this address. A directory that is a copy needs a new cluster ID
	// even if it is alone.
	isAlone := len(s.Members.Members) == 1 && s.Members.SoleVoter(id)
	keepsAddress := !listed || addr == self.RaftAddr
	if s.Identity.Unfinished() || (!s.fromCopy && isAlone && keepsAddress) {
		p.Nothing, p.ClusterID = true, s.Identity.ClusterID
		return p, nil
	}
	if s.Last >= raft.MaxIndex || s.Term >= raft.MaxTerm {
		return nil, refusedError("the index or term limit is reached: no entry can follow entry %d of term %d", s.Last, s.Term)
	}

	// The last quorums need not have included such a directory, so it may lack acknowledged writes.
	switch {
	case !known:
		p.Notes = append(p.Notes, fmt.Sprintf("node %d was removed from the cluster, or was never a member: writes made without this node are missing",
			id))
	case self.Role.IsNonVoting():
		p.Notes = append(p.Notes, fmt.Sprintf("node %d is a %s and had no vote: it may have been behind", id, self.Role))
	case self.Instance != 0 && self.Instance != uint64(s.Identity.Instance):
		p.Notes = append(p.Notes, fmt.Sprintf("the members knew node %d with a different data directory: this directory may lack many entries", id))
	}

	// The new membership follows the whole log, in a new term.
	if listed {
		p.moved = []identity.MovedMember{{NodeID: id, RaftAddr: addr}}
	}
	next := s.Members.WithSoleVoter(raft.Member{ID: id, Instance: uint64(s.Identity.Instance), RaftAddr: addr, HTTPAddr: self.HTTPAddr,
		Region: self.Region})
	p.entry = &identity.MembersEntry{Index: s.Last + 1, Term: s.Term + 1, Members: raft.AppendMembership(nil, next)}
	for _, m := range s.Members.Members {
		if m.ID != id {
			p.Lost = append(p.Lost, m)
		}
	}

	if s.Commit < s.Last {
		p.Notes = append(p.Notes, fmt.Sprintf("the log after entry %d may never have been acknowledged; it is kept, so a write with an "+
			"unknown outcome may take effect", s.Commit))
	}
	if len(p.Lost) > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("the other members may have had entries after entry %d of term %d, and those entries are lost; this "+
			"directory cannot tell how many; if another member's directory survives, recover the member whose log ends in the higher term, "+
			"or at the higher index in the same term", s.Last, s.LastTerm))
	}

	p.planOrigin(s)
	p.planFence(s)
	return p, nil
}

// planMove plans new addresses for the members. The log and votes are unchanged. The members elect
// a leader as usual, and that leader's log holds all committed entries. The leader then records the
// new addresses. Each member can therefore be recovered separately, and appears to be down until it
// has been recovered.
func planMove(s *Survivor, members []bootstrap.InitialMember) (*Plan, error) {
	p := &Plan{ClusterID: recoveredCluster(s.Identity.ClusterID, members).String(), Members: members}
	revokes := s.fromCopy && s.Identity.Endorsement() != nil
	if s.Identity.Recovered != nil && slices.Equal(s.Identity.Listed(), members) && s.hasAddresses(members) && !revokes {
		p.Nothing, p.ClusterID = true, s.Identity.ClusterID
		return p, nil
	}
	votes := make(map[uint64]bool)
	for _, m := range s.Members.Members {
		votes[m.ID] = slices.ContainsFunc(members, func(f bootstrap.InitialMember) bool { return f.NodeID == m.ID })
		if !votes[m.ID] {
			p.Lost = append(p.Lost, m)
		}
	}
	if s.Members.Tally(votes) != raft.VoteWon {
		return nil, refusedError("the cluster's members are %s, and the list does not include a majority of the voters; recover one "+
			"member without a list, and join the others with empty directories", idList(s.Members.Members))
	}
	for _, f := range members {
		m, known := s.Members.Get(f.NodeID)
		if !known {
			p.Notes = append(p.Notes, fmt.Sprintf("node %d is not a known member, which is expected if it joined while this node was down",
				f.NodeID))
		}
		to := identity.MovedMember{NodeID: f.NodeID, RaftAddr: f.RaftAddr}
		if m.RaftAddr != f.RaftAddr {
			to.Was = m.RaftAddr
		}
		p.moved = append(p.moved, to)
	}
	if len(p.Lost) > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("the list omits %s, which is still a member: remove it once the others have a leader", idList(p.Lost)))
	}
	p.Notes = append(p.Notes, "run this with the same list on each member's directory: the cluster id is derived from "+
		"the list and must be the same everywhere")
	p.planOrigin(s)
	return p, nil
}

// hasAddresses reports whether the node already dials each member at the given address.
func (s *Survivor) hasAddresses(members []bootstrap.InitialMember) bool {
	return !slices.ContainsFunc(s.dialled, func(m raft.Member) bool {
		return slices.ContainsFunc(members, func(f bootstrap.InitialMember) bool { return f.NodeID == m.ID && f.RaftAddr != m.RaftAddr })
	})
}

// recoveredCluster returns the cluster ID for members that get new addresses. Each member computes
// the same ID without communication. The ID differs from the ID of any copy of the cluster that
// still runs at the old addresses.
func recoveredCluster(before string, members []bootstrap.InitialMember) raft.ClusterID {
	sum := sha256.Sum256([]byte("scribe cluster\n" + bootstrap.List(members) + "\nrecovered " + before))
	return raft.ClusterID(sum[:16])
}

func idList(members []raft.Member) string {
	return humanize.NodesOf(members, func(m raft.Member) uint64 { return m.ID })
}
