package regional

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

const (
	timeStep  = 10 * time.Millisecond // resolution of simulated time
	heartbeat = 100 * time.Millisecond
	dataDir   = "/data"
)

// world has three voters in eu, and two replicas each in us and ap.
type world struct {
	t      *testing.T
	rand   *rand.Rand
	now    time.Duration
	events map[time.Duration][]func()
	lease  time.Duration

	all, eu, us, ap, survivors []*process
	links                      [8][8]link
	history
}

// process is a member's machine.
type process struct {
	*node.Node // nil while it is down
	w          *world
	id         uint64
	region     string
	disk       *vfs.Mem
	join       *node.JoinInfo
	phase      time.Duration // offset of its ticks
	paused     bool
	woken      bool
	bulk       int // segment and snapshot frames sent
}

func newWorld(t *testing.T, seed int, lease time.Duration) *world {
	w := &world{t: t, rand: rand.New(rand.NewPCG(uint64(seed), 24)), events: map[time.Duration][]func(){}, lease: lease}
	for i, region := range []string{"eu", "eu", "eu", "us", "us", "ap", "ap"} {
		w.all = append(w.all, &process{w: w, id: uint64(i + 1), region: region, disk: vfs.NewMem(), phase: w.upTo(heartbeat)})
	}
	w.eu, w.us, w.ap, w.survivors = w.all[:3], w.all[3:5], w.all[5:], w.all[3:]
	t.Cleanup(func() { crash(w.all...) })
	first := w.all[0]
	first.start()
	w.awaitReady(first)
	for _, p := range w.all[1:] {
		r := nodeapi.JoinRequest{NodeID: p.id, Instance: p.id, RaftAddr: p.addr("raft"), HTTPAddr: p.addr("http"), Learner: p.region != "eu"}
		join := first.BeginJoin(r, time.Time{})
		w.runUntil("a join", func() bool {
			err, done := join.Outcome()
			w.must(err)
			return done
		})
		p.join = &node.JoinInfo{ClusterID: first.ClusterID(), Members: first.Status().Members, Instance: p.id}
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
		w.t.Fatalf("at %v: %v", w.now, err)
	}
}

func (w *world) upTo(d time.Duration) time.Duration {
	return time.Duration(w.rand.Int64N(int64(d))).Truncate(timeStep)
}

func (w *world) clock() time.Time { return time.Unix(1_800_000_000, 0).Add(w.now) }

func (w *world) runAfter(d time.Duration, do func()) {
	at := w.now + max(d.Round(timeStep), timeStep)
	w.events[at] = append(w.events[at], do)
}

func (w *world) runFor(d time.Duration) {
	for end := w.now + d; w.now < end; {
		w.now += timeStep
		for _, do := range w.events[w.now] {
			do()
		}
		delete(w.events, w.now)
		for _, p := range w.all {
			p.runSteps()
		}
	}
}

func (w *world) runUntil(what string, holds func() bool) {
	w.t.Helper()
	for end := w.now + time.Minute; !holds(); w.runFor(timeStep) {
		if w.now > end {
			for _, p := range w.all {
				if p.Node != nil {
					s := p.Status()
					w.t.Logf("node %d of %.8s: %s, leader %d, term %d, applied %d of %d: %s", p.id, s.ClusterID, s.Role, s.Leader, s.Term, s.AppliedIndex, s.LastIndex, s.Fault)
				}
			}
			w.t.Fatalf("at %v: timed out waiting for %s", w.now, what)
		}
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

func (p *process) addr(kind string) string { return fmt.Sprintf("%s-%d:1", kind, p.id) }

func (p *process) start() {
	keys, err := signer.ReadOwnKeyFile(p.disk, dataDir)
	p.w.must(err)
	p.Node, err = node.Open(node.Options{FS: p.disk, Dir: dataDir, NodeID: p.id, RaftAddr: p.addr("raft"), HTTPAddr: p.addr("http"),
		Region: p.region, Network: port{p}, Manual: true, Seed: p.w.rand.Uint64() | 1, Now: p.w.clock, Join: p.join,
		Failover: failover.Options{FenceAfter: p.w.lease}, WAL: wal.Options{FileBytes: 256 << 10, SpareFiles: 1},
		Ledger:  ledger.Options{SealBytes: 32 << 10, BlockBytes: 4 << 10, BlockCacheBytes: 256 << 10},
		Signing: signer.Options{Keys: keys, Store: func(key *sign.Key) error { return signer.AddToKeyFile(p.disk, dataDir, key) }}})
	p.w.must(err)
	p.woken = true
}

// crash cuts the power.
func crash(nodes ...*process) {
	for _, p := range nodes {
		if p.Node != nil {
			p.disk = p.disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
			p.w.must(p.Close())
			p.Node = nil
		}
	}
}

// runSteps runs the node's steps, and reopens the node after a failover as scribe-node does.
func (p *process) runSteps() {
	if p.Node == nil || p.paused {
		return
	}
	if p.w.now%heartbeat == p.phase {
		p.woken = p.Tick() == nil
	}
	for p.woken && p.Err() == nil {
		p.woken = false
		for _, step := range []func() (bool, error){p.Turn, p.PersistStep, p.ApplyStep, p.CleanLogStep, p.FlushStep, p.FetchStep, p.ServeStep, p.SignStep} {
			worked, _ := step() // checked through Err below
			p.woken = p.woken || worked
		}
	}
	if errors.Is(p.Err(), failover.ErrReopen) {
		p.w.must(p.Close())
		p.start()
	}
	p.w.must(p.Err())
	p.w.recordCheckpoint(p)
}
