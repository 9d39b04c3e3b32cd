package failback

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/raft"
)

// Plan is what is left to do of a fail-back. The lists have node ids.
type Plan struct {
	Return  []uint64 `json:"return"`  // fenced members that join as learners
	Promote []uint64 `json:"promote"` // voters of the former cluster that have no vote now
	Demote  []uint64 `json:"demote"`  // the stand-ins: the fail-over gave them their votes
	Leaders []uint64 `json:"leaders"` // the lost voters, of which one is to lead
	Voters  int      `json:"voters"`  // how many there are at the end

	lost []*Lost
}

// Nothing says that the fail-back is done.
func (p *Plan) Nothing() bool { return len(p.Return)+len(p.Promote)+len(p.Demote) == 0 }

// Plan decides what gives the cluster the roles that the former one had, with these lost members. It does no I/O.
func (s *Survey) Plan(lost []*Lost) (*Plan, error) {
	p := &Plan{Return: []uint64{}, Promote: []uint64{}, Demote: []uint64{}, lost: lost}
	var tails []recovery.FoundTail
	for _, l := range lost {
		if err := s.planLost(p, l); err != nil {
			return nil, fmt.Errorf("node %d cannot return: %v; repeat this when it can, or go on by --without %d", l.NodeID, err, l.NodeID)
		}
		if l.Err == nil {
			tails = append(tails, l.Tail)
		}
	}
	if len(p.Leaders) == 0 {
		return nil, errors.New("no voter of the former cluster would return; scribe promote and scribe demote move votes to other members")
	}
	var former raft.Membership // where all came back with empty directories, no survivor is known to have had a vote
	if len(tails) > 0 {
		former = recovery.NewestTail(tails).Membership()
	}
	for _, m := range s.Failover.Members {
		switch now, voted := find(s.members, m.NodeID), former.IsVoter(m.NodeID); {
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
	now := find(s.members, l.NodeID)
	switch back := l.Contact != nil && l.Contact.ClusterID == s.Ledger.ClusterID; {
	case back && now == nil:
		return errors.New("it has returned before, and was removed since")
	case back:
	case l.Err != nil:
		return l.Err
	case now != nil && (now.RaftAddr != l.RaftAddr || now.Voter):
		return fmt.Errorf("its id is that of another member by now, at %s", now.RaftAddr)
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
