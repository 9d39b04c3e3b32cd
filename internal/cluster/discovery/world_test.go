package discovery

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const tick = 20 * time.Millisecond

var (
	someKeys  = [][]byte{[]byte("a key")}
	errSilent = errors.New("no answer")
)

// world is a deterministic simulation of several machines' cores.
type world struct {
	t        *testing.T
	seed     uint64
	rand     *rand.Rand
	now      time.Duration
	machines []*machine
	events   map[time.Duration][]func()

	seeds     []string
	broadcast bool
	noise     float64       // probability that a datagram is lost, and likewise duplicated or delayed
	callLoss  float64       // per direction of a call
	delay     time.Duration // maximum per direction
	crashes   float64       // probability of a crash before or after a durable write
	cut       map[[2]*machine]bool

	begun map[string]*Proposal // by cluster
}

type machine struct {
	disk    Card  // settings and durable state
	core    *Core // nil while it is down
	beacons *Beacons
	started time.Duration
	waits   string
}

func newWorld(t *testing.T, seed uint64, machines, expect int) *world {
	w := &world{t: t, seed: seed, rand: rand.New(rand.NewPCG(seed, 0)), events: map[time.Duration][]func(){}, broadcast: true,
		cut: map[[2]*machine]bool{}, begun: map[string]*Proposal{}}
	for i := range machines {
		w.machines = append(w.machines, &machine{disk: Card{Name: "n", Addr: fmt.Sprintf("m%d:1", i), Expect: expect,
			State: State{Instance: w.rand.Uint64()}}})
	}
	return w
}

// listAll makes the machines use only seeds.
func (w *world) listAll() {
	w.broadcast = false
	for _, m := range w.machines {
		w.seeds = append(w.seeds, m.disk.Addr)
	}
}

func (w *world) chance(p float64) bool { return w.rand.Float64() < p }

// within schedules f for a random later tick.
func (w *world) within(most time.Duration, f func()) {
	at := w.now + tick*time.Duration(1+w.rand.Int64N(int64(most/tick)+1))
	w.events[at] = append(w.events[at], f)
}

func (w *world) start(machines ...*machine) {
	for _, m := range machines {
		m.core, m.beacons, m.started = NewCore(m.disk), NewBeacons(m.disk.Name, m.disk.Addr, w.rand.Uint64), w.now
		m.core.List(0, Listing{Addrs: w.seeds})
		if m.disk.Cluster != "" {
			m.beacons.Joined()
		}
	}
}

// mayCrash crashes the process at random, schedules its restart, and reports whether it is down.
func (w *world) mayCrash(m *machine, chance float64) bool {
	if w.chance(chance) {
		m.core = nil
		w.within(4*time.Second, func() { w.start(m) })
	}
	return m.core == nil
}

// split partitions some machines from the rest.
func (w *world) split(some ...*machine) {
	for _, a := range w.machines {
		for _, b := range w.machines {
			w.cut[[2]*machine{a, b}] = slices.Contains(some, a) != slices.Contains(some, b)
		}
	}
}

func (w *world) reaches(from, to *machine) bool {
	return to != nil && to.core != nil && !w.cut[[2]*machine{from, to}]
}

func (w *world) at(addr string) *machine {
	if i := slices.IndexFunc(w.machines, func(m *machine) bool { return m.disk.Addr == addr }); i >= 0 {
		return w.machines[i]
	}
	return nil
}

func (w *world) run(d time.Duration) {
	for end := w.now + d; w.now < end; {
		w.now += tick
		for _, f := range w.events[w.now] {
			f()
		}
		delete(w.events, w.now)
		for _, m := range w.machines {
			if m.core != nil && m.disk.Cluster == "" {
				w.decide(m)
			}
			if m.core != nil && !w.mayCrash(m, w.crashes/200) {
				w.beacon(m)
				for _, addr := range m.core.Due(w.now - m.started) {
					w.call(m, addr)
				}
			}
		}
	}
}

func (w *world) beacon(from *machine) {
	if !w.broadcast {
		return
	}
	data := from.beacons.Due(w.now-from.started, someKeys)
	for _, to := range w.machines {
		if data == nil || w.chance(w.noise) {
			continue
		}
		deliver := func() {
			if w.reaches(from, to) {
				if addr, hint, v := to.beacons.Receive(data, someKeys); v == Accepted {
					to.core.Suggest(w.now-to.started, addr, hint)
				}
			}
		}
		if w.chance(w.noise) {
			w.within(time.Second, deliver)
		} else {
			deliver()
		}
		if w.chance(w.noise) {
			w.within(time.Second, deliver)
		}
	}
}

// call completes on the core that started it, which is discarded after a crash.
func (w *world) call(from *machine, addr string) {
	core, started, card, to := from.core, from.started, from.core.Card(), w.at(addr)
	if err := card.Check(); err != nil {
		w.t.Fatalf("seed %d: %+v: %v", w.seed, card, err)
	}
	w.within(w.delay, func() {
		if w.reaches(from, to) && !w.chance(w.callLoss) {
			to.core.Called(w.now-to.started, card)
			if response := to.core.Card(); !w.chance(w.callLoss) {
				w.within(w.delay, func() { core.Answered(w.now-started, addr, response) })
				return
			}
		}
		w.within(w.delay, func() { core.Failed(addr, errSilent) })
	})
}

func (w *world) decide(m *machine) {
	step := m.core.Next(w.now - m.started)
	if m.waits = step.Wait; m.waits != "" || w.mayCrash(m, w.crashes) {
		return
	}
	switch {
	case step.Record != nil:
		if p := m.disk.Promise; p != nil && p.equal(w.begun[p.Cluster().String()]) {
			w.t.Fatalf("seed %d: %s gives up its promise to a cluster that has begun", w.seed, m.disk.Addr)
		}
		if m.disk.State = *step.Record; !w.mayCrash(m, w.crashes) {
			m.core.Recorded(*step.Record)
		}
	case step.Bootstrap != nil:
		cluster := step.Bootstrap.Cluster().String()
		for _, f := range step.Bootstrap.Founders {
			if disk := w.at(f.Addr).disk; disk.Cluster != cluster && !disk.Promise.equal(step.Bootstrap) {
				w.t.Fatalf("seed %d: %s begins without the promise of %s", w.seed, m.disk.Addr, f.Addr)
			}
		}
		w.begun[cluster] = step.Bootstrap
		m.become(cluster, step.Bootstrap.Member(m.disk.Instance).NodeID)
	default:
		if by := w.at(step.Join[w.rand.IntN(len(step.Join))]); w.reaches(m, by) && w.hasMajority(by) {
			m.become(by.disk.Cluster, 0)
		}
	}
}

func (w *world) hasMajority(m *machine) bool {
	p, up := w.begun[m.disk.Cluster], 0
	for _, f := range p.Founders {
		if o := w.at(f.Addr); w.reaches(m, o) && o.disk.Cluster == m.disk.Cluster {
			up++
		}
	}
	return 2*up > len(p.Founders)
}

func (m *machine) become(cluster string, id uint64) {
	m.disk.Cluster, m.disk.NodeID, m.disk.State = cluster, id, State{Instance: m.disk.Instance}
	m.core.Joined(cluster, id, m.disk.Instance)
	m.beacons.Joined()
}

// wantOne runs until the machines are members and checks that exactly one cluster started.
func (w *world) wantOne(within time.Duration, machines ...*machine) {
	w.t.Helper()
	end := w.now + within
	for _, m := range machines {
		for m.disk.Cluster == "" && len(w.begun) < 2 {
			if w.run(tick); w.now > end {
				w.t.Fatalf("seed %d: %s still waits: %s", w.seed, m.disk.Addr, m.waits)
			}
		}
	}
	if len(w.begun) != 1 {
		w.t.Fatalf("seed %d: %d clusters have begun", w.seed, len(w.begun))
	}
}
