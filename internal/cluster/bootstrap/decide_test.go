package bootstrap

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/raft"
)

func planOf(n int) Plan {
	var initialMembers []InitialMember
	for id := n; id >= 1; id-- {
		initialMembers = append(initialMembers, InitialMember{uint64(id), fmt.Sprintf("h%d:1", id)})
	}
	return NewPlan(initialMembers, [32]byte{})
}

// machine is a simulated initial member. Responses arrive late, processes crash and directories are
// wiped.
type machine struct {
	id        uint64
	state     State
	begun     raft.ClusterID // zero while bootstrapping
	responses map[uint64]Response
	last      Step
	inFlight  []response // responses in flight to it
}

type response struct {
	from uint64
	a    Response
}

func (m *machine) report(p Plan) Response {
	if m.begun != (raft.ClusterID{}) {
		return Response{Instance: m.state.Instance, Member: true, Cluster: m.begun}
	}
	return Response{Instance: m.state.Instance, Cluster: p.ID(), Agreed: m.state.Agreed}
}

type world struct {
	t        *testing.T
	p        Plan
	r        *rand.Rand
	machines []*machine
	// knew maps each cluster to the directories that agreed on it.
	knew map[raft.ClusterID][]uint64
	// ever maps each cluster to the directories in which it has started.
	ever map[raft.ClusterID]map[uint64]bool
}

func newWorld(t *testing.T, n int, seed uint64) *world {
	w := &world{t: t, p: planOf(n), r: rand.New(rand.NewPCG(seed, 1)), knew: map[raft.ClusterID][]uint64{},
		ever: map[raft.ClusterID]map[uint64]bool{}}
	for _, f := range w.p.Members {
		m := &machine{id: f.NodeID}
		w.machines = append(w.machines, m)
		w.wipe(m)
	}
	return w
}

func (w *world) wipe(m *machine) {
	*m = machine{id: m.id, state: State{Instance: w.r.Uint64() | 1}, responses: map[uint64]Response{}}
}

// step runs Decide on a machine and checks the safety property.
func (w *world) step(m *machine) {
	if m.begun != (raft.ClusterID{}) {
		return
	}
	m.last = Decide(w.p, m.id, m.state, m.responses)
	if m.last.Record != nil {
		if m.state.Agreed != nil {
			w.t.Fatal("an agreement is replaced")
		}
		m.state.Agreed = slices.Clone(m.last.Record)
		w.knew[w.p.Cluster(m.state.Agreed)] = m.state.Agreed
	}
	if !m.last.Begin {
		return
	}
	m.begun = w.p.Cluster(m.state.Agreed)
	if w.ever[m.begun] == nil {
		w.ever[m.begun] = map[uint64]bool{}
	}
	w.ever[m.begun][m.state.Instance] = true
	// A cluster that started on a majority may hold a ledger. While any of its initial directories
	// exists, no other cluster of the same plan may reach a majority.
	var able []raft.ClusterID
	for cluster, begun := range w.ever {
		if len(begun) <= len(w.p.Members)/2 {
			continue
		}
		for i, instance := range w.knew[cluster] {
			if w.machines[i].state.Instance == instance {
				able = append(able, cluster)
				break
			}
		}
	}
	if len(able) > 1 {
		w.t.Fatalf("%d members: two ledgers from one plan: %v", len(w.p.Members), able)
	}
}

// TestOneLedger simulates late and lost responses, restarts and wiped directories. A plan must
// never produce a second ledger while a directory of the first remains.
func TestOneLedger(t *testing.T) {
	seeds := 2000
	if testing.Short() {
		seeds = 400
	}
	founded := 0
	for seed := range seeds {
		w := newWorld(t, 2+seed%4, uint64(seed))
		for range 80 * len(w.machines) {
			m := w.machines[w.r.IntN(len(w.machines))]
			switch k := w.r.IntN(100); {
			case k < 45: // probe another machine; the response is now in flight
				of := w.machines[w.r.IntN(len(w.machines))]
				if of != m {
					m.inFlight = append(m.inFlight, response{of.id, of.report(w.p)})
				}
			case k < 80 && len(m.inFlight) > 0:
				i := w.r.IntN(len(m.inFlight))
				m.responses[m.inFlight[i].from] = m.inFlight[i].a
				m.inFlight = slices.Delete(m.inFlight, i, i+1)
				w.step(m)
			case k < 82: // restart the process
				m.responses, m.inFlight = map[uint64]Response{}, nil
			case k < 83:
				w.wipe(m)
			}
		}
		founded += len(w.ever)
	}
	if founded < seeds/2 {
		t.Errorf("only %d bootstraps in %d runs: coverage is too low", founded, seeds)
	}
}

// Once directories are no longer wiped, each member starts or reports why it cannot.
func TestBootstrapTerminates(t *testing.T) {
	for seed := range 500 {
		w := newWorld(t, 1+seed%5, uint64(seed))
		wipes := w.r.IntN(3)
		for round := range 40 {
			for _, i := range w.r.Perm(len(w.machines)) {
				m := w.machines[i]
				if round < 6 && wipes > 0 && w.r.IntN(8) == 0 {
					w.wipe(m)
					wipes--
				}
				for _, of := range w.machines {
					if of != m {
						m.responses[of.id] = of.report(w.p)
					}
				}
				w.step(m)
			}
		}
		for _, m := range w.machines {
			if s := m.last; !s.Begin && s.Member == 0 && len(s.Replaced) == 0 && len(s.Waits) == 0 {
				t.Errorf("seed %d: node %d of %d neither starts nor reports why: %+v", seed, m.id, len(w.machines), s)
			}
		}
	}
}

func TestDecide(t *testing.T) {
	p := planOf(3)
	empty := func(i uint64) Response { return Response{Instance: i, Cluster: p.ID()} }
	agreed := func(i uint64, of ...uint64) Response { return Response{Instance: i, Cluster: p.ID(), Agreed: of} }
	member := func(i uint64, c raft.ClusterID) Response { return Response{Instance: i, Member: true, Cluster: c} }
	for name, c := range map[string]struct {
		self      uint64
		state     State
		responses map[uint64]Response
		want      Step
	}{
		"no responses":                      {1, State{11, nil}, nil, Step{Waits: []uint64{2, 3}}},
		"one is missing":                    {1, State{11, nil}, map[uint64]Response{2: empty(22)}, Step{Waits: []uint64{3}}},
		"all are empty":                     {1, State{11, nil}, map[uint64]Response{2: empty(22), 3: empty(33)}, Step{Record: []uint64{11, 22, 33}}},
		"lowest ID creates the agreement":   {2, State{22, nil}, map[uint64]Response{1: empty(11), 3: empty(33)}, Step{Waits: []uint64{1}}},
		"adopted from another member":       {3, State{33, nil}, map[uint64]Response{2: agreed(22, 11, 22, 33)}, Step{Record: []uint64{11, 22, 33}}},
		"agreement names another directory": {3, State{34, nil}, map[uint64]Response{1: empty(11), 2: agreed(22, 11, 22, 33)}, Step{Waits: []uint64{2}}},
		"another list":                      {1, State{11, nil}, map[uint64]Response{2: {Instance: 22}, 3: empty(33)}, Step{Waits: []uint64{2}}},
		"a member":                          {1, State{11, nil}, map[uint64]Response{3: member(33, p.ID())}, Step{Member: 3}},
		"not all know":                      {1, State{11, []uint64{11, 22, 33}}, map[uint64]Response{2: agreed(22, 11, 22, 33), 3: empty(33)}, Step{Waits: []uint64{3}}},
		"all know":                          {1, State{11, []uint64{11, 22, 33}}, map[uint64]Response{2: agreed(22, 11, 22, 33), 3: agreed(33, 11, 22, 33)}, Step{Begin: true}},
		"one was replaced":                  {1, State{11, []uint64{11, 22, 33}}, map[uint64]Response{2: agreed(22, 11, 22, 33), 3: empty(34)}, Step{Begin: true}},
		"a peer has another agreement": {2, State{22, []uint64{11, 22, 33}},
			map[uint64]Response{1: empty(13), 3: agreed(33, 12, 22, 33)}, Step{Replaced: []uint64{1}}},
		"two were replaced":         {1, State{11, []uint64{11, 22, 33}}, map[uint64]Response{2: empty(23), 3: empty(34)}, Step{Replaced: []uint64{2, 3}}},
		"already started elsewhere": {1, State{11, []uint64{11, 22, 33}}, map[uint64]Response{3: member(33, p.Cluster([]uint64{11, 22, 33}))}, Step{Begin: true}},
	} {
		before := maps.Clone(c.responses)
		if got := Decide(p, c.self, c.state, c.responses); fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
		if !maps.EqualFunc(before, c.responses, func(a, b Response) bool { return fmt.Sprint(a) == fmt.Sprint(b) }) {
			t.Errorf("%s: Decide modified the responses", name)
		}
	}
}
