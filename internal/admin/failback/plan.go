package failback

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/raft"
)

// Plan lists the remaining steps of a failback, by node ID.
type Plan struct {
	Return  []uint64 `json:"return"`  // fenced members that join as learners
	Promote []uint64 `json:"promote"` // voters of the former cluster that are not voters now
	Demote  []uint64 `json:"demote"`  // temporary voters promoted by the failover
	Leaders []uint64 `json:"leaders"` // the lost voters, one of which becomes leader; may be empty
	Voters  int      `json:"voters"`  // number of voters at the end
	// SetAside is the most entries that a member in Return has beyond the history shared with the ledger.
	SetAside uint64 `json:"set_aside"`
	// Skipped explains why members do not return, if the plan does not depend on them.
	Skipped []string `json:"skipped,omitempty"`

	lost     []*Lost  // the members that return or have returned
	standbys []uint64 // those of them that were standbys
}

// IsEmpty reports whether the failback is already complete.
func (p *Plan) IsEmpty() bool { return len(p.Return)+len(p.Promote)+len(p.Demote) == 0 }

// Plan computes the steps that restore the former roles, given the lost members. The votes return
// to where they were before the oldest failover from which a voter returns. If no voter returns, the
// votes stay where they are. Plan performs no I/O.
func (s *Survey) Plan(lost []*Lost) (*Plan, error) {
	p := &Plan{Return: []uint64{}, Promote: []uint64{}, Demote: []uint64{}}
	chain := s.Failovers()
	first := len(chain)
	for _, l := range lost {
		at := slices.IndexFunc(chain, func(f *identity.Failover) bool { return f.Cluster == l.Failover.Cluster })
		if slices.ContainsFunc(chain[at+1:], func(f *identity.Failover) bool { return mentions(f, l.NodeID) }) {
			continue // it has been a member since
		}
		isBack, err := s.checkReturn(l)
		// A member of an earlier failover may be long gone, so it blocks the failback only if it
		// has already rejoined.
		isRequired := !l.Unlisted && (at == len(chain)-1 || (l.Contact == nil && findMember(s.members, l.NodeID) != nil))
		switch {
		case err != nil && slices.Contains(s.returned, l.NodeID) && findMember(s.members, l.NodeID) == nil:
			continue // it has returned and was removed
		case err != nil && isRequired:
			return nil, fmt.Errorf("node %d cannot return: %v; retry when it can, name its new address with --at, "+
				"or continue with --without %d", l.NodeID, err, l.NodeID)
		case err != nil:
			p.Skipped = append(p.Skipped, fmt.Sprintf("node %d does not return: %v", l.NodeID, err))
			continue
		case !isBack:
			p.Return, p.SetAside = append(p.Return, l.NodeID), max(p.SetAside, l.Tail.Size-l.Tail.From)
		}
		p.lost = append(p.lost, l)
		if l.Voter {
			first = min(first, at)
		}
	}
	if first < len(chain) {
		s.planVotes(p, chain[first:])
	}
	p.Voters = len(p.Promote)
	for _, m := range s.members {
		if m.Voter && !slices.Contains(p.Demote, m.NodeID) {
			p.Voters++
		}
	}
	return p, nil
}

// checkReturn reports whether a lost member has already rejoined, or returns why it cannot.
func (s *Survey) checkReturn(l *Lost) (isBack bool, err error) {
	now := findMember(s.members, l.NodeID)
	isBack = l.Contact != nil && l.Contact.ClusterID == s.Ledger.ClusterID
	switch {
	case isBack && now == nil:
		return false, errors.New("the node already rejoined the cluster and was later removed")
	case isBack:
		return true, nil
	case l.Err != nil:
		return false, l.Err
	case now != nil && (now.RaftAddr != l.RaftAddr || now.Voter):
		return false, fmt.Errorf("the node's ID now belongs to another member, at %s", now.RaftAddr)
	}
	return false, nil
}

// planVotes adds the steps that undo the effect of the failovers on the roles.
func (s *Survey) planVotes(p *Plan, failovers []*identity.Failover) {
	var tails []recovery.FoundTail
	for _, l := range p.lost {
		if l.Err == nil && l.Failover.Cluster == failovers[0].Cluster {
			tails = append(tails, l.Tail)
		}
	}
	// if every lost member has an empty directory, no survivor is known to have been a voter
	var former raft.Membership
	if len(tails) > 0 {
		former = recovery.NewestTail(tails).Membership()
	}
	for _, l := range p.lost {
		role, known := FormerRole(l.NodeID, failovers, former)
		if role == raft.Voter || (!known && l.Voter) {
			p.Leaders = append(p.Leaders, l.NodeID)
			if now := findMember(s.members, l.NodeID); now == nil || !now.Voter {
				p.Promote = append(p.Promote, l.NodeID)
			}
		} else if role == raft.Joining {
			p.standbys = append(p.standbys, l.NodeID)
		}
	}
	for _, m := range s.members {
		switch role, _ := FormerRole(m.NodeID, failovers, former); {
		case slices.Contains(p.Leaders, m.NodeID):
		case role == raft.Voter && !m.Voter && !wasLost(m.NodeID, failovers):
			p.Promote = append(p.Promote, m.NodeID)
		case role != raft.Voter && (m.Voter || m.Standby) && wasPromoted(m.NodeID, failovers):
			p.Demote = append(p.Demote, m.NodeID)
		}
	}
}
