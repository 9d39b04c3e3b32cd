package sim

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"
)

// Config configures a run.
type Config struct {
	Seed     uint64
	Duration time.Duration // length of the fault phase; default 100 s
	Trace    io.Writer     // receives one line per event; may be nil
	Alter    func(*Plan)   // modifies the drawn plan; may be nil
	Trees    bool          // nodes propose in-memory trees
}

// A World is a simulated cluster for one seed: nodes, disks, network, clients, operator and faults.
// It runs once, on a single goroutine and a simulated clock.
type World struct {
	cfg  Config
	plan Plan
	now  time.Duration
	eventQueue
	rand *rand.Rand

	nodes      []*replica // by index; removed machines remain, without a node
	frames     frames
	links      [maxReplicas][maxReplicas]link
	clients    []client
	admin      operator
	keys       keyAdmin
	payer      payer
	signatures signatures
	clocks     clocks
	history    history
	raft       raftCheck
	bucket     *bucket // nil without an object store
	stats      Stats
	deferred   []func() // functions scheduled by runAfter
	cluster    string   // cluster ID, set when the first node opens

	hasKeptDiskFull bool // the liveness phase has filled a disk, which may be repaired by now

	faults   bool   // random faults are injected
	hasLoad  bool   // the clients start new operations
	isHealed bool   // no fault remains, and no disk is limited
	hash     uint64 // hash of all events
	failed   error  // first violation, which ends the run
}

// maxReplicas limits the number of machines.
const maxReplicas = 10

// epoch is the initial time of the nodes' clocks.
const epoch = 1_700_000_000 * time.Second

// Result is the outcome of a run.
type Result struct {
	Seed  uint64
	Plan  Plan
	Stats Stats
	Hash  uint64 // hash of all events; identical for runs of the same seed
}

// Run runs one seed. The error describes the violation and its simulated time.
func Run(cfg Config) (Result, error) {
	if cfg.Duration == 0 {
		cfg.Duration = 100 * time.Second
	}
	w := newWorld(cfg)
	w.run(func() bool { return w.now >= cfg.Duration })
	return w.finish()
}

// newWorld draws the plan of a seed, and starts its cluster.
func newWorld(cfg Config) *World {
	w := &World{cfg: cfg, rand: rand.New(rand.NewPCG(cfg.Seed, 0x5c71be)), faults: true, hasLoad: true}
	w.plan = drawPlan(w.rand)
	drawStore(rand.New(rand.NewPCG(cfg.Seed, 0x0b1ec7)), &w.plan)
	drawBootstrap(rand.New(rand.NewPCG(cfg.Seed, 0xf0d1e5)), &w.plan)
	drawLinks(rand.New(rand.NewPCG(cfg.Seed, 0x11a4e5)), &w.plan)
	drawBadMedia(rand.New(rand.NewPCG(cfg.Seed, 0xbad1)), &w.plan)
	drawClocks(rand.New(rand.NewPCG(cfg.Seed, 0xc10c5)), &w.plan)
	drawDescriptors(rand.New(rand.NewPCG(cfg.Seed, 0xf11e5)), &w.plan)
	drawKeys(rand.New(rand.NewPCG(cfg.Seed, 0x4e75)), &w.plan)
	drawThresholds(rand.New(rand.NewPCG(cfg.Seed, 0x7e5)), &w.plan)
	w.plan.Private = rand.New(rand.NewPCG(cfg.Seed, 0x516e5)).IntN(2) == 0
	if cfg.Alter != nil {
		cfg.Alter(&w.plan)
	} else { // a scenario defines its own machines
		drawRelays(rand.New(rand.NewPCG(cfg.Seed, 0x4e1a7)), &w.plan)
		drawSlowDisks(rand.New(rand.NewPCG(cfg.Seed, 0x510d15)), &w.plan)
		drawSmallDisks(rand.New(rand.NewPCG(cfg.Seed, 0x53a11)), &w.plan)
		drawLiveness(rand.New(rand.NewPCG(cfg.Seed, 0x11fe)), &w.plan)
	}
	w.start()
	return w
}

// finish runs the liveness phase, heals the cluster, checks it and stops it.
func (w *World) finish() (Result, error) {
	w.demandProgress()
	w.heal()
	for _, r := range w.nodes {
		r.stop()
	}
	w.stats.Simulated = w.now
	w.raft.report(&w.stats)
	out := Result{Seed: w.cfg.Seed, Plan: w.plan, Stats: w.stats, Hash: w.hash}
	if w.failed != nil {
		return out, fmt.Errorf("seed %d at %v: %w", w.cfg.Seed, w.now, w.failed)
	}
	return out, nil
}

// start creates the cluster and starts all actors.
func (w *World) start() {
	w.raft.init()
	if w.plan.Store.On {
		w.bucket = newBucket(w)
	}
	for i := range w.plan.Nodes {
		w.addReplica(uint64(i + 1))
	}
	for _, r := range w.nodes {
		r.isInitial = true
		w.schedule(w.upTo(max(100*time.Millisecond, w.plan.Bootstrap.Starts)), evStart, r, 0)
	}
	w.initClocks()
	w.scheduleBootstrapFaults()
	w.startClients()
	w.startNemesis()
	w.resizeDisks()
	if outage := w.plan.Disks.FinalOutage; outage > 0 {
		w.runAfter(max(0, w.cfg.Duration-outage), w.bucket.goDown)
	}
	w.keys.start(w)
	w.payer.start(w)
	w.readPages(rand.New(rand.NewPCG(w.cfg.Seed, 0x9a6e)))
	w.signatures.start(w)
	if w.cfg.Trees {
		w.runAfter(treeInterval, func() { w.requestTrees(rand.New(rand.NewPCG(w.cfg.Seed, 0x73ee))) })
	}
}

// run processes events until end returns true or a violation occurs.
func (w *World) run(end func() bool) {
	for w.failed == nil && len(w.heap) > 0 && !end() {
		e := w.pop()
		w.now = e.at
		var r *replica
		if e.node >= 0 {
			if r = w.nodes[e.node]; r.incarnation != e.incarnation && e.kind != evDeliver {
				continue
			}
			if r.pausedUntil > w.now {
				e.at = r.pausedUntil // requeueing preserves the order of events
				w.push(e)
				continue
			}
		}
		w.stats.Events++
		w.mixHash(uint64(e.kind)<<32|uint64(uint32(e.arg)), uint64(e.at)<<8|uint64(uint8(e.node)))
		w.handleEvent(e, r)
	}
}

func (w *World) handleEvent(e event, r *replica) {
	switch e.kind {
	case evDeliver:
		w.deliver(e.arg, r)
	case evTick, evTurn, evPersist, evApply, evMaintain, evFetch, evServe, evSign:
		r.step(e.kind)
	case evTask:
		r.stepTask(e.arg)
	case evProgress:
		w.notifyProgress(r, w.nodes[e.arg])
	case evStart:
		r.start()
	case evClient:
		w.clients[e.arg].wake(e.incarnation)
	case evNemesis:
		w.injectFault(Class(e.arg))
	case evAdmin:
		w.admin.poll()
	case evLater:
		w.deferred[e.arg]()
		w.deferred[e.arg] = nil
	}
}

// schedule schedules an event for the current incarnation of r, which may be nil.
func (w *World) schedule(after time.Duration, kind eventKind, r *replica, arg int32) {
	e := event{at: w.now + after, kind: kind, arg: arg, node: -1}
	if r != nil {
		e.node, e.incarnation = int8(r.index), r.incarnation
	}
	w.push(e)
}

// upTo returns a uniformly random duration below limit.
func (w *World) upTo(limit time.Duration) time.Duration {
	return time.Duration(w.rand.Float64() * float64(limit))
}

// drawExp returns an exponentially distributed duration with the given mean.
func (w *World) drawExp(mean time.Duration) time.Duration {
	return time.Duration(w.rand.ExpFloat64() * float64(mean))
}

// chance returns true with probability p.
func (w *World) chance(p float64) bool { return p > 0 && w.rand.Float64() < p }

// mixHash mixes two numbers into the hash of the run.
func (w *World) mixHash(a, b uint64) {
	const prime = 0x9e3779b97f4a7c15
	h := (w.hash ^ a) * prime
	h ^= h >> 29
	h = (h ^ b) * prime
	w.hash = h ^ h>>32
}

// isTracing reports whether tracing is enabled. Callers check it before formatting a line.
func (w *World) isTracing() bool { return w.cfg.Trace != nil }

func (w *World) trace(format string, args ...any) {
	fmt.Fprintf(w.cfg.Trace, "%12.6f  ", w.now.Seconds())
	fmt.Fprintf(w.cfg.Trace, format, args...)
	fmt.Fprintln(w.cfg.Trace)
}

// ErrViolation is wrapped by the error that Run returns when an invariant is violated.
var ErrViolation = errors.New("violation")

// failf records a violation, which ends the run. Only the first is kept.
func (w *World) failf(format string, args ...any) {
	if w.failed == nil {
		w.failed = fmt.Errorf("%w: %w", ErrViolation, fmt.Errorf(format, args...))
		if w.isTracing() {
			w.trace("%v", w.failed)
		}
	}
}

// countFault counts an injected fault.
func (w *World) countFault(c Class) { w.stats.Faults[c]++ }
