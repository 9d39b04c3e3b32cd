package discovery

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var seeds = flag.Uint64("seeds", 60, "worlds of each simulation")

// Up to five machines, or any number that are all listed, bootstrap exactly one cluster despite
// network faults and crashes.
func TestSimulatedFaults(t *testing.T) {
	for seed := range *seeds {
		w := newWorld(t, seed, 3+int(seed%5), 3)
		if len(w.machines) > 5 || w.chance(0.3) {
			w.listAll()
		}
		w.noise, w.callLoss, w.crashes = 0.3, 0.3*w.rand.Float64(), 0.2*w.rand.Float64()
		w.delay = time.Duration(w.rand.IntN(600)) * time.Millisecond
		for _, m := range w.machines {
			w.within(4*time.Second, func() { w.start(m) })
		}
		for w.now < 20*time.Second {
			apart := w.rand.Float64()
			w.split(slices.DeleteFunc(slices.Clone(w.machines), func(*machine) bool { return w.chance(apart) })...)
			for range w.rand.IntN(4) { // one-way links that cut or bridge the partition
				link := [2]*machine{w.machines[w.rand.IntN(len(w.machines))], w.machines[w.rand.IntN(len(w.machines))]}
				w.cut[link] = !w.cut[link]
			}
			w.run(time.Duration(w.rand.IntN(6000)) * time.Millisecond)
		}
		w.split()
		w.callLoss, w.crashes, w.delay = 0, 0, 0
		w.wantOne(20*time.Second, w.machines...)
	}
}

// Two or three times the expected number of machines bootstrap one cluster over lossy broadcast.
func TestSimulatedCrowd(t *testing.T) {
	for seed := range *seeds {
		w := newWorld(t, seed, 6+int(seed%4), 3)
		w.noise = 0.3
		for _, m := range w.machines {
			w.within(time.Duration(seed%5)*time.Second, func() { w.start(m) })
		}
		w.wantOne(10*time.Second, w.machines...)
	}
}

func TestBootstrapBlockers(t *testing.T) {
	for want, prepare := range map[string]func(w *world){
		"cluster.expect is":            func(w *world) { w.machines[1].disk.Expect = 2 },
		"node.id is 7 at both":         func(w *world) { w.machines[1].disk.NodeID, w.machines[2].disk.NodeID = 7, 7 },
		"if one is a copy":             func(w *world) { w.machines[1].disk.State = w.machines[0].disk.State },
		"2 of the 3":                   func(w *world) { w.machines[1].disk.Learner = true },
		"2 of the 3 empty":             func(w *world) { w.listAll(); w.machines[1].disk.Name = "other" },
		"3 known nodes do not respond": func(w *world) { w.seeds = []string{"x:1", "y:1", "z:1"} },
		"has seen cluster":             func(w *world) { w.machines[1].disk.Seen = strings.Repeat("ab", 16) },
	} {
		w := newWorld(t, 1, 3, 3)
		prepare(w)
		w.start(w.machines...)
		if w.run(5 * time.Second); len(w.begun) > 0 || !strings.Contains(w.machines[0].waits, want) {
			t.Errorf("%d clusters, and %q; want %q", len(w.begun), w.machines[0].waits, want)
		}
	}
}

func TestUnreliableListingBlocksBootstrap(t *testing.T) {
	w := newWorld(t, 1, 1, 1)
	w.start(w.machines...)
	w.machines[0].core.List(0, Listing{Blind: "no answer"})
	if w.run(5 * time.Second); len(w.begun) > 0 {
		t.Fatal("a cluster was bootstrapped")
	}
	w.machines[0].core.List(w.now, Listing{})
	w.wantOne(time.Second, w.machines...)
}

func TestFreeIDsAndSeedsThatAreDown(t *testing.T) {
	w := newWorld(t, 1, 3, 3)
	w.broadcast, w.seeds, w.machines[2].disk.NodeID = false, []string{"x:1", "m1:1", "y:1"}, 2
	w.start(w.machines...)
	w.wantOne(1500*time.Millisecond, w.machines...)
	for i, want := range []uint64{1, 3, 2} {
		if got := w.machines[i].disk.NodeID; got != want {
			t.Errorf("machine %d is node %d, want %d", i, got, want)
		}
	}
}

// New machines that have seen a surviving member never bootstrap, even after it dies and they
// restart.
func TestSurvivor(t *testing.T) {
	w := newWorld(t, 1, 6, 3)
	old, fresh := w.machines[:3], w.machines[3:]
	w.start(old...)
	w.run(10 * time.Second)
	old[1].core, old[2].core = nil, nil
	w.split(fresh...) // the first datagrams are lost
	w.start(fresh...)
	w.run(600 * time.Millisecond)
	w.split()
	w.run(5 * time.Second)
	old[0].core = nil
	w.start(fresh...)
	w.run(20 * time.Second)
	if !strings.Contains(fresh[0].waits, "this node has seen cluster") {
		t.Errorf("wait reason of a new machine = %q", fresh[0].waits)
	}
	w.start(old[:2]...)
	w.wantOne(5*time.Second, fresh...)
}

// The others form a cluster whenever the proposer dies, and the proposer joins it on return.
func TestProposerDies(t *testing.T) {
	for at := listenFor; at < listenFor+20*tick; at += tick {
		w := newWorld(t, uint64(at), 4, 3)
		w.machines[0].disk.Instance = 1
		w.start(w.machines...)
		w.run(at)
		w.machines[0].core = nil
		w.wantOne(15*time.Second, w.machines[1:]...)
		w.start(w.machines[0])
		w.wantOne(5*time.Second, w.machines...)
	}
}

// script responds to all of a core's calls with the same card.
type script struct {
	*Core
	now time.Duration
}

func newScript(instance uint64) *script {
	s := &script{NewCore(Card{Name: "n", Addr: "a:1", Expect: 2, State: State{Instance: instance}}), listenFor}
	s.List(0, Listing{Addrs: []string{"b:1"}})
	return s
}

func (s *script) respond(state State) State {
	s.now += seekPause
	for _, addr := range s.Due(s.now) {
		s.Answered(s.now, addr, Card{Name: "n", Addr: "b:1", Expect: 2, State: state})
	}
	for step := s.Next(s.now); step.Record != nil; step = s.Next(s.now) {
		s.Recorded(*step.Record)
	}
	return s.self.State
}

func TestProposerPollsAfterDraft(t *testing.T) {
	s := newScript(1)
	for i, other := range []State{{Instance: 2}, {Instance: 2}, {Instance: 2, Backs: 1}, {Instance: 2, Backs: 1, Ticket: 2}} {
		if s.respond(other).Promise != nil {
			t.Fatalf("unexpected promise after response %d", i)
		}
	}
	if s.respond(State{Instance: 2, Backs: 1, Ticket: 2}).Promise == nil {
		t.Fatal("no promise")
	}
}

func TestSpentTicketPromisesNothing(t *testing.T) {
	s := newScript(2)
	s.respond(State{Instance: 1})
	s.respond(State{Instance: 3})
	s.respond(State{Instance: 1})
	late := &Proposal{By: 1, Founders: []ProposedMember{{1, "a:1", 2, 0}, {2, "b:1", 1, 0}}}
	if s.respond(State{Instance: 1, Backs: 1, Promise: late}).Promise != nil {
		t.Fatal("a promise to a proposal that others may have given up")
	}
}

func TestTwoLedgersAreReported(t *testing.T) {
	w := newWorld(t, 1, 7, 3)
	w.split(w.machines[:3]...)
	w.start(w.machines[:6]...)
	w.run(5 * time.Second)
	w.split()
	w.listAll()
	w.start(w.machines[6])
	w.run(10 * time.Second)
	if rivals := w.machines[0].core.Rivals(); len(rivals) != 1 || !strings.Contains(w.machines[6].waits, "two ledgers") {
		t.Fatalf("rivals = %v, wait reason of the new machine = %q", rivals, w.machines[6].waits)
	}
}

func TestUnprovenHintsDoNotBlock(t *testing.T) {
	w := newWorld(t, 1, 3, 3)
	w.start(w.machines...)
	for core := w.machines[0].core; w.now < 2*time.Second; w.run(tick) {
		for range 50 {
			core.Suggest(w.now, fmt.Sprintf("x%d:1", w.rand.Uint64()), Unproven)
		}
		if core.Addresses() > MaxAddresses {
			t.Fatalf("%d addresses", core.Addresses())
		}
	}
	w.wantOne(0, w.machines...)
}
