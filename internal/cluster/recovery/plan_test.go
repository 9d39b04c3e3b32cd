package recovery

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

const before = "00000000000000000000000000000001"

var fresh = raft.ClusterID{15: 2}

// survivor returns node 1 of three, in term 4, whose log ends at entry 9 of term 2.
func survivor(t *testing.T) *Survivor {
	t.Helper()
	members, err := raft.NewMembership(raft.Member{ID: 1, Role: raft.Voter, RaftAddr: "a:1", Instance: 7},
		raft.Member{ID: 2, Role: raft.Voter, RaftAddr: "b:1"}, raft.Member{ID: 3, Role: raft.Voter, RaftAddr: "c:1"})
	if err != nil {
		t.Fatal(err)
	}
	return &Survivor{Identity: identity.Record{NodeID: 1, ClusterID: before, Instance: 7}, RaftAddr: "a:1", Members: members,
		First: 1, Last: 9, LastTerm: 2, Term: 4, Commit: 9, dialled: members.Members}
}

// The new cluster has a new ID, and its configuration has an index and term that no other leader
// can have used.
func TestAlone(t *testing.T) {
	s := survivor(t)
	p, err := makePlan(s, nil, fresh)
	if err != nil {
		t.Fatal(err)
	}
	if !p.Alone || p.Nothing || p.ClusterID != fresh.String() || len(p.Lost) != 2 || p.entry.Index != 10 || p.entry.Term != 5 {
		t.Errorf("%+v, %+v", p, p.entry)
	}
	if m, err := raft.ParseMembership(p.entry.Members); err != nil || !m.SoleVoter(1) || len(m.Members) != 1 {
		t.Errorf("%+v, %v", m, err)
	}
	s.Members, err = raft.ParseMembership(p.entry.Members)
	if p, again := makePlan(s, nil, fresh); err != nil || again != nil || !p.Nothing || p.ClusterID != before {
		t.Errorf("a cluster of one: %+v, %v, %v", p, err, again)
	}
}

// The plan's notes describe what may be missing.
func TestNotes(t *testing.T) {
	for wantNote, change := range map[string]func(*Survivor){
		"the other members may have had entries":      func(*Survivor) {},
		"may never have been acknowledged":            func(s *Survivor) { s.Commit = 8 },
		"knew node 1 with a different data directory": func(s *Survivor) { s.Identity.Instance = 8 },
		"node 4 was removed from the cluster":         func(s *Survivor) { s.Identity.NodeID = 4 },
	} {
		s := survivor(t)
		change(s)
		p, err := makePlan(s, nil, fresh)
		if err != nil || !slices.ContainsFunc(p.Notes, func(note string) bool { return strings.Contains(note, wantNote) }) {
			t.Errorf("%q is not in %q, %v", wantNote, p.Notes, err)
		}
	}
}

// Members given the same list derive the same new cluster ID.
func TestMoved(t *testing.T) {
	list := []bootstrap.InitialMember{{NodeID: 1, RaftAddr: "x:1"}, {NodeID: 2, RaftAddr: "b:1"}, {NodeID: 3, RaftAddr: "z:1"}}
	clusters := make(map[string]bool)
	for id := uint64(1); id <= 3; id++ {
		s := survivor(t)
		s.Identity.NodeID = id
		p, err := makePlan(s, list, fresh)
		if err != nil || p.entry != nil || len(p.Lost) != 0 {
			t.Fatalf("%+v, %v", p, err)
		}
		if want := []identity.MovedMember{{NodeID: 1, RaftAddr: "x:1", Was: "a:1"}, {NodeID: 2, RaftAddr: "b:1"},
			{NodeID: 3, RaftAddr: "z:1", Was: "c:1"}}; !slices.Equal(p.moved, want) {
			t.Errorf("%+v", p.moved)
		}
		clusters[p.ClusterID] = true
	}
	if len(clusters) != 1 || clusters[before] || clusters[fresh.String()] {
		t.Errorf("clusters %v", clusters)
	}
}

// A list without a majority of the voters is rejected, because it could commit nothing.
func TestMovedWithoutAMajority(t *testing.T) {
	for second, ok := range map[uint64]bool{2: true, 4: false} {
		_, err := makePlan(survivor(t), []bootstrap.InitialMember{{NodeID: 1, RaftAddr: "a:1"}, {NodeID: second, RaftAddr: "b:1"}}, fresh)
		if errors.As(err, new(*identity.RefusedError)) == ok || ok && err != nil {
			t.Errorf("nodes 1 and %d: %v", second, err)
		}
	}
}

func TestEndorsement(t *testing.T) {
	list := []bootstrap.InitialMember{{NodeID: 1, RaftAddr: "x:1"}, {NodeID: 2, RaftAddr: "y:1"}}
	for obstacle, change := range map[string]func(*Survivor){
		"":                      func(*Survivor) {},
		"is a copy":             func(s *Survivor) { s.fromCopy = true },
		"directory is a copy":   func(s *Survivor) { s.isKnownCopy = true },
		"has already replaced":  func(s *Survivor) { s.Identity.Fenced = new(identity.Failover) },
		"below feature level 7": func(s *Survivor) { s.Identity.Format-- },
	} {
		for index, members := range map[uint64][]bootstrap.InitialMember{10: nil, 0: list} {
			s := survivor(t)
			s.Identity.Format = identity.FormatOf(identity.LevelEndorsement)
			change(s)
			p, err := makePlan(s, members, fresh)
			if err != nil {
				t.Fatal(err)
			}
			isExplained := slices.ContainsFunc(p.Notes, func(note string) bool {
				return strings.HasPrefix(note, "verifying clients") && strings.Contains(note, obstacle)
			})
			if (p.endorsement == nil) != (obstacle != "") || !isExplained {
				t.Fatalf("%q: %+v", obstacle, p)
			}
			if e := p.endorsement; e != nil && (e.Index != index || !slices.Equal(e.Clusters, []string{before})) {
				t.Errorf("got %+v, want index %d", e, index)
			}
		}
	}
}

// A recovery fences the other members only if it is the endorsed continuation of their cluster.
func TestFence(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*Survivor)
		fences bool
	}{
		"a member":             {func(*Survivor) {}, true},
		"with --from-copy":     {func(s *Survivor) { s.fromCopy = true }, false},
		"a known copy":         {func(s *Survivor) { s.isKnownCopy = true }, false},
		"a fenced member":      {func(s *Survivor) { s.Identity.Fenced = new(identity.Failover) }, false},
		"a replaced disk":      {func(s *Survivor) { s.Identity.Instance = 8 }, false},
		"a removed member":     {func(s *Survivor) { s.Identity.NodeID = 4 }, false},
		"an unconfirmed level": {func(s *Survivor) { s.Identity.Format = identity.FormatOf(identity.LevelDisasters - 1) }, false},
	} {
		s := survivor(t)
		s.Identity.Format, s.pulse = identity.FormatOf(identity.LevelDisasters), identity.Pulse{Series: 5, Count: 41}
		tc.change(s)
		p, err := makePlan(s, nil, fresh)
		if err != nil {
			t.Fatal(err)
		}
		isWarned := slices.ContainsFunc(p.Notes, func(note string) bool { return strings.Contains(note, "are not fenced") })
		if p.Fences() != tc.fences || isWarned == tc.fences {
			t.Errorf("%s: fences %t, with the notes %q", name, p.Fences(), p.Notes)
		}
		if f := p.fence; f != nil && (f.Head != 1 || f.Instances[1] != 7 || f.Pulse != s.pulse || f.Index != 9 || len(f.Lost) != 2) {
			t.Errorf("%s: %+v", name, f)
		}
	}
}
