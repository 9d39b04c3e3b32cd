package failback

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/raft"
)

// failedOverCluster returns a cluster whose voters were 1, 2 and 3. Nodes 1 and 2 were lost, and 3
// and 4 survive as voters.
func failedOverCluster() (*Survey, []*Lost) {
	var former []raft.Member
	var lost []*Lost
	header := new(recovery.TailHeader)
	s := &Survey{Ledger: recovery.TailLedger{ClusterID: "new"}, Failover: new(identity.Failover)}
	for i, role := range []raft.MemberRole{raft.Voter, raft.Voter, raft.Voter, raft.Learner} {
		m := identity.RegionMember{Member: identity.Member{NodeID: uint64(i + 1), RaftAddr: fmt.Sprint("n:", i+1)}, Voter: true}
		former = append(former, raft.Member{ID: m.NodeID, RaftAddr: m.RaftAddr, Role: role})
		if i < 2 {
			lost = append(lost, &Lost{RegionMember: m, Failover: s.Failover, Contact: new(Contact), Tail: recovery.FoundTail{TailHeader: header}})
			s.Failover.Lost = append(s.Failover.Lost, m)
			continue
		}
		s.Failover.Members, s.members = append(s.Failover.Members, m), append(s.members, client.Member{NodeID: m.NodeID, Voter: true})
	}
	members, _ := raft.NewMembership(former...)
	header.Members = raft.AppendMembership(nil, members)
	return s, lost
}

func TestPlan(t *testing.T) {
	for want, edit := range map[string]func(*Survey, []*Lost){
		"[1 2] [1 2] [4] 3":   func(s *Survey, _ []*Lost) { s.members = append(s.members, client.Member{NodeID: 1, RaftAddr: "n:1"}) },
		"[1 2] [1 2 3] [4] 3": func(s *Survey, _ []*Lost) { s.members[0].Voter = false },
		"[2] [2] [4] 3": func(s *Survey, lost []*Lost) {
			lost[0].Contact.ClusterID, s.members = "new", append(s.members, client.Member{NodeID: 1, Voter: true})
		},
		"--without 2": func(_ *Survey, lost []*Lost) { lost[1].Contact, lost[1].Err = nil, errors.New("down") },
		"another member": func(s *Survey, _ []*Lost) {
			s.members = append(s.members, client.Member{NodeID: 1, RaftAddr: "other:1"})
		},
		"later removed": func(_ *Survey, lost []*Lost) { lost[0].Contact.ClusterID = "new" },
		"[1 2] [] [] 2": func(_ *Survey, lost []*Lost) { lost[0].Voter, lost[1].Voter = false, false },
	} {
		s, lost := failedOverCluster()
		edit(s, lost)
		p, err := s.Plan(lost)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(p.Return, p.Promote, p.Demote, p.Voters)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// TestPlanAfterTwoFailovers loses voter 1 and standby 4, and then node 2, which took over from them.
func TestPlanAfterTwoFailovers(t *testing.T) {
	member := func(id uint64, voter bool) identity.RegionMember {
		return identity.RegionMember{Member: identity.Member{NodeID: id}, Voter: voter}
	}
	first := &identity.Failover{Former: "a", Cluster: "b", Head: 2, Lost: []identity.RegionMember{member(1, true), member(4, false)},
		Members: []identity.RegionMember{member(2, true), member(3, false)}}
	second := &identity.Failover{Former: "b", Cluster: "c", Head: 3, Lost: []identity.RegionMember{member(2, true)},
		Members: []identity.RegionMember{member(3, true)}}
	former, _ := raft.NewMembership(raft.Member{ID: 1, Role: raft.Voter}, raft.Member{ID: 2, Role: raft.Learner},
		raft.Member{ID: 3, Role: raft.Learner}, raft.Member{ID: 4, Role: raft.Joining})
	for down, want := range map[uint64]string{0: "[1 4 2] [1] [3] [4] 0", 1: "[4 2] [2] [3] [] 1", 2: "--without 2"} {
		s := &Survey{Ledger: recovery.TailLedger{ClusterID: "c"}, Failover: second, Earlier: []*identity.Failover{first},
			members: []client.Member{{NodeID: 3, Voter: true}}}
		lost := s.listLost(nil)
		for _, l := range lost {
			l.Contact, l.Tail.TailHeader = new(Contact), &recovery.TailHeader{Members: raft.AppendMembership(nil, former)}
			if l.NodeID == down {
				l.Contact, l.Err = nil, errors.New("down")
			}
		}
		p, err := s.Plan(lost)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(p.Return, p.Promote, p.Demote, p.standbys, len(p.Skipped))
		}
		if !strings.Contains(got, want) {
			t.Errorf("node %d is down: %s, want %s", down, got, want)
		}
		if clusters := s.GroupTails(nil); fmt.Sprint(clusters[0].Unread(), clusters[1].Unread()) != "[1] [2]" {
			t.Errorf("unread voters: %v and %v", clusters[0].Unread(), clusters[1].Unread())
		}
	}
}

func TestPlanCountsTheEntriesSetAside(t *testing.T) {
	s, lost := failedOverCluster()
	longer := *lost[0].Tail.TailHeader
	longer.From, longer.Size = 10, 17
	lost[0].Tail.TailHeader = &longer
	if p, err := s.Plan(lost); err != nil || p.SetAside != 7 {
		t.Errorf("got %+v, %v", p, err)
	}
}
