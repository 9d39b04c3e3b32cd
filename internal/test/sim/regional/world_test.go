package regional

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	timeStep    = 10 * time.Millisecond // resolution of simulated time in the failover tests
	heartbeat   = 100 * time.Millisecond
	dataDir     = "/data"
	maxMachines = 64
)

// world is a set of machines, their network and a clock.
type world struct {
	t         *testing.T
	rand      *rand.Rand
	now       time.Duration
	published atomic.Int64 // now, for the goroutines that an API starts itself
	events    map[time.Duration][]func()
	lease     time.Duration

	step, heartbeat time.Duration
	// supervisor, if set, gives each node a store and an HTTP API.
	supervisor *supervisor
	machines   int   // how many have been created
	buckets    int   // how many have been created
	violation  error // the first one; the run fails at the end of the step

	all, eu, us, ap, survivors []*process
	links                      [maxMachines][maxMachines]link
	history

	staging    staging
	isStoreCut atomic.Bool // production reaches neither the object store nor the key store
	// isKeyStoreDown indicates that no machine reaches the key store.
	isKeyStoreDown atomic.Bool
	queries        queryOutbox
}

// process is a member's machine.
type process struct {
	*node.Node         // nil while it is down
	w                  *world
	machine            int // its number, from 1
	raftAddr, httpAddr string
	side               int // machines on different sides of a partition cannot communicate
	port               *port
	host               string
	settings
	id     uint64
	region string
	disk   *vfs.Mem
	join   *datadir.JoinInfo
	phase  time.Duration // offset of its ticks
	paused bool
	woken  bool
	bulk   int // segment and snapshot frames sent
}

func newEmptyWorld(t *testing.T, seed int, step, heartbeat time.Duration) *world {
	w := &world{t: t, rand: rand.New(rand.NewPCG(uint64(seed), 24)), events: map[time.Duration][]func(){}, step: step, heartbeat: heartbeat}
	t.Cleanup(func() { crash(slices.Concat(w.all, w.staging.machines)...) })
	return w
}

// makeMachine returns a stopped machine with an empty disk.
func (w *world) makeMachine(id uint64, region string) *process {
	w.machines++
	n := w.machines
	return &process{w: w, machine: n, host: fmt.Sprint("host-", n), raftAddr: fmt.Sprintf("raft-%d:1", n), httpAddr: fmt.Sprintf("http-%d:1", n),
		id: id, region: region, disk: vfs.NewMem(), phase: w.upTo(w.heartbeat)}
}

// addMachine adds a new machine to production.
func (w *world) addMachine(id uint64, region string) *process {
	p := w.makeMachine(id, region)
	w.all = append(w.all, p)
	return p
}

// newWorld returns a world with three voters in eu, and two replicas each in us and ap.
func newWorld(t *testing.T, seed int, lease time.Duration) *world {
	w := newEmptyWorld(t, seed, timeStep, heartbeat)
	w.lease = lease
	for i, region := range []string{"eu", "eu", "eu", "us", "us", "ap", "ap"} {
		w.addMachine(uint64(i+1), region)
	}
	w.eu, w.us, w.ap, w.survivors = w.all[:3], w.all[3:5], w.all[5:], w.all[3:]
	first := w.all[0]
	first.start()
	w.awaitReady(first)
	for _, p := range w.all[1:] {
		r := nodeapi.JoinRequest{NodeID: p.id, Instance: p.id, RaftAddr: p.raftAddr, HTTPAddr: p.httpAddr, Learner: p.region != "eu"}
		join := first.Driver().BeginJoin(r, time.Time{})
		w.runUntil("a join", func() bool {
			err, done := join.Outcome()
			w.must(err)
			return done
		})
		p.join = &datadir.JoinInfo{ClusterID: first.ClusterID(), Members: first.Status().Members, Instance: p.id}
		p.start()
		w.awaitReady(p)
	}
	w.awaitVoters("eu", w.all...)
	w.startClients()
	w.runFor(time.Second + w.upTo(time.Second))
	return w
}

func (w *world) must(err error) {
	if err != nil {
		w.t.Helper()
		for _, p := range slices.Concat(w.all, w.staging.machines) {
			if p.Node != nil {
				s := p.Status()
				w.t.Logf("%v of %.8s: %s, leader %d, term %d, applied %d of %d: %s", p, s.ClusterID, s.Role, s.Leader, s.Term,
					s.AppliedIndex, s.LastIndex, cmp.Or(s.Fault, s.WritesFault, s.Warning, p.TierStatus().Problem))
			}
		}
		w.t.Fatalf("at %v: %v", w.now, err)
	}
}

// failf records a violation. Unlike must, it can be called by clients and during a node's step.
func (w *world) failf(format string, args ...any) {
	w.violation = cmp.Or(w.violation, fmt.Errorf(format, args...))
}

func (w *world) upTo(d time.Duration) time.Duration {
	return time.Duration(w.rand.Int64N(int64(d))).Truncate(w.step)
}

func (w *world) clock() time.Time {
	return time.Unix(1_800_000_000, 0).Add(time.Duration(w.published.Load()))
}

func (w *world) runAfter(d time.Duration, do func()) {
	at := w.now + max(d.Round(w.step), w.step)
	w.events[at] = append(w.events[at], do)
}

func (w *world) runFor(d time.Duration) {
	for end := w.now + d; w.now < end; {
		if w.supervisor != nil {
			w.supervisor.runClients()
			w.observeProduction()
			w.checkRehearsal()
		}
		w.queries.flush()
		w.now += w.step
		w.published.Store(int64(w.now))
		for _, do := range w.events[w.now] {
			do()
		}
		delete(w.events, w.now)
		for _, p := range w.all {
			p.runSteps()
		}
		for _, p := range w.staging.machines {
			p.runSteps()
		}
		w.must(w.violation)
	}
}

// runAtMost runs until the condition holds or d has passed, and reports whether it holds.
func (w *world) runAtMost(d time.Duration, holds func() bool) bool {
	for end := w.now + d; !holds(); w.runFor(w.step) {
		if w.now > end {
			return false
		}
	}
	return true
}

func (w *world) runUntil(what string, holds func() bool) {
	w.t.Helper()
	if !w.runAtMost(time.Minute, holds) {
		w.must(fmt.Errorf("timed out waiting for %s", what))
	}
}

// await waits until the condition holds on all given nodes.
func (w *world) await(what string, nodes []*process, holds func(nodeapi.Status) bool) {
	w.t.Helper()
	w.runUntil(what, func() bool {
		return !slices.ContainsFunc(nodes, func(p *process) bool { return p.Node == nil || !holds(p.Status()) })
	})
}

func (w *world) awaitReady(nodes ...*process) {
	w.t.Helper()
	w.await("readiness", nodes, func(s nodeapi.Status) bool { return s.Ready })
}

func (w *world) awaitFenced(nodes ...*process) {
	w.t.Helper()
	w.await("the fence", nodes, func(s nodeapi.Status) bool { return s.Fenced != nil && !s.Ready })
}

// awaitVoters waits until the given nodes are the members and exactly those in region are voters.
func (w *world) awaitVoters(region string, nodes ...*process) {
	w.t.Helper()
	w.await("the voters of "+region, nodes, func(s nodeapi.Status) bool {
		return s.Ready && len(s.Members) == len(nodes) &&
			!slices.ContainsFunc(s.Members, func(m nodeapi.View) bool { return m.Region == "" || m.Standby || m.Voter != (m.Region == region) })
	})
}

func (p *process) String() string {
	if p.isStaging {
		return fmt.Sprintf("node %d on staging machine %d", p.id, p.machine)
	}
	return fmt.Sprintf("node %d on machine %d (%s)", p.id, p.machine, p.region)
}

// crash cuts the power.
func crash(nodes ...*process) {
	for _, p := range nodes {
		if p.Node != nil {
			p.disk = p.disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
			p.isPowerless.Store(true)
			stop(p)
		}
	}
}

// stop ends the process cleanly.
func stop(nodes ...*process) {
	for _, p := range nodes {
		p.w.observeStop(p)
		p.closeNode()
	}
}

func (p *process) closeNode() {
	p.w.must(p.Close())
	p.Node = nil
}

// unsupervisedSteps are the steps of a node without a supervisor.
var unsupervisedSteps = node.AllSteps()

// runSteps runs the node's steps, and reopens the node if it has stopped.
func (p *process) runSteps() {
	if p.Node == nil || p.paused {
		return
	}
	if p.w.now%p.w.heartbeat == p.phase {
		p.woken = p.Driver().Tick() == nil
	}
	if p.w.supervisor != nil {
		p.w.supervisor.runSteps(p)
		p.reopenIfStopped()
		return
	}
	for p.woken && p.Err() == nil {
		p.woken = false
		for _, step := range unsupervisedSteps {
			worked, _ := step.Run(p.Driver()) // checked through Err below
			p.woken = p.woken || worked
		}
	}
	p.reopenIfStopped()
	p.w.recordCheckpoint(p)
}
