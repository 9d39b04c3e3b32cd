package failback

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/raft"
)

// Plan lists the remaining steps of a failback, by node ID.
type Plan struct {
	Return  []uint64 `json:"return"`  // fenced members that join as learners
	Promote []uint64 `json:"promote"` // voters of the former cluster that are not voters now
	Demote  []uint64 `json:"demote"`  // temporary voters promoted by the failover
	Leaders []uint64 `json:"leaders"` // the lost voters, one of which becomes leader
	Voters  int      `json:"voters"`  // number of voters at the end

	lost []*Lost
}

// IsEmpty reports whether the failback is already complete.
func (p *Plan) IsEmpty() bool { return len(p.Return)+len(p.Promote)+len(p.Demote) == 0 }

// Plan computes the steps that restore the former cluster's roles, given the lost members. It
// performs no I/O.
func (s *Survey) Plan(lost []*Lost) (*Plan, error) {
	p := &Plan{Return: []uint64{}, Promote: []uint64{}, Demote: []uint64{}, lost: lost}
	var tails []recovery.FoundTail
	for _, l := range lost {
		if err := s.planLost(p, l); err != nil {
			return nil, fmt.Errorf("node %d cannot return: %v; retry when it can, or continue with --without %d", l.NodeID, err, l.NodeID)
		}
		if l.Err == nil {
			tails = append(tails, l.Tail)
		}
	}
	if len(p.Leaders) == 0 {
		return nil, errors.New("no voter of the former cluster would return; scribe promote and scribe demote move votes to other members")
	}
	// if every lost member has an empty directory, no survivor is known to have been a voter
	var former raft.Membership
	if len(tails) > 0 {
		former = recovery.NewestTail(tails).Membership()
	}
	for _, m := range s.Failover.Members {
		switch now, voted := findMember(s.members, m.NodeID), former.IsVoter(m.NodeID); {
		case now == nil:
		case voted && !now.Voter:
			p.Promote = append(p.Promote, m.NodeID)
		case !voted && m.Voter && (now.Voter || now.Standby):
			p.Demote = append(p.Demote, m.NodeID)
		}
	}
	p.Voters = len(p.Promote)
	for _, m := range s.members {
		if m.Voter && !slices.Contains(p.Demote, m.NodeID) {
			p.Voters++
		}
	}
	return p, nil
}

func (s *Survey) planLost(p *Plan, l *Lost) error {
	now := findMember(s.members, l.NodeID)
	switch back := l.Contact != nil && l.Contact.ClusterID == s.Ledger.ClusterID; {
	case back && now == nil:
		return errors.New("the node already rejoined the cluster and was later removed")
	case back:
	case l.Err != nil:
		return l.Err
	case now != nil && (now.RaftAddr != l.RaftAddr || now.Voter):
		return fmt.Errorf("the node's ID now belongs to another member, at %s", now.RaftAddr)
	default:
		p.Return = append(p.Return, l.NodeID)
	}
	if l.Voter {
		p.Leaders = append(p.Leaders, l.NodeID)
		if now == nil || !now.Voter {
			p.Promote = append(p.Promote, l.NodeID)
		}
	}
	return nil
}
