package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// The liveness phase lies between the random faults and the full repair. It repairs only the core, which
// is a bare majority of the voters. The other members' faults last (liveness_core.go), and disks stay
// small or slow. The core then goes through the situations below, and must serve in each of them: every
// member of the core must acknowledge a put and confirm a linearizable read. No operator helps,
// except to replace a majority whose disks stay full.

// A situation is a state in which the core must serve within a time. On slow disks, that time grows by a
// number of syncs.
type situation struct {
	name   string
	within time.Duration
	syncs  int
}

var (
	// A member may have to wait for its backoffs, get out of a full disk, and install a snapshot.
	afterRepair = situation{"after its repair", 120 * time.Second, 60}
	afterLoad   = situation{"after the clients have stopped", 60 * time.Second, 30}
	// The store may be down in these two. A small disk can then fill, and its member need only read.
	afterHandover = situation{"after a handover", 15 * time.Second, 15}
	afterKill     = situation{"after a kill and a restart", 15 * time.Second, 15}
	// The cluster may reject the first removal, but must complete the second.
	afterCoreRemoval    = situation{"after a request to remove one of its members", 15 * time.Second, 15}
	afterStalledRemoval = situation{"and remove a member that is not repaired", 60 * time.Second, 60}
	// These two apply to small disks, with a healthy store.
	afterCrowding = situation{"after its disks were filled, although it can evict or thin", 120 * time.Second, 60}
	afterReturn   = situation{"with all members back, on small disks", 120 * time.Second, 60}
	// In these two, the store is healthy, and the other voters can append (liveness_impaired.go).
	afterImpairment  = situation{"and lead, beside a voter that cannot apply or flush", 30 * time.Second, 30}
	afterReplacement = situation{"and let the operator replace voters whose disks stay full", 120 * time.Second, 120}
)

// LivenessPlan holds the faults that remain for the core in the liveness phase.
type LivenessPlan struct {
	On        bool
	SyncTime  time.Duration // the longest sync of every disk; 0 for fast disks
	StoreDown bool          // the store fails once the core has caught up, and stays down
}

// drawLiveness selects the liveness phase from its own random source.
func drawLiveness(r *rand.Rand, p *Plan) {
	if p.Bootstrap.Faults > 0 {
		return // Such a cluster may have lost its majority permanently.
	}
	p.Liveness = LivenessPlan{On: true, StoreDown: p.Store.On && r.IntN(2) == 0}
	const defaultElectionTicks = 5
	if p.Election == defaultElectionTicks && r.IntN(2) == 0 {
		p.Liveness.SyncTime = pickMillis(r, 300, 500, 1000, 2000)
	}
}

// demandProgress runs the liveness phase.
func (w *World) demandProgress() {
	if !w.plan.Liveness.On || w.failed != nil || !w.repairCore() {
		return
	}
	stages := []func(){w.crowdOutCore, w.runLoad, w.disruptCore, w.removeMembers, w.returnToSmallDisks}
	if w.rand.IntN(2) == 0 {
		// An election shows the leader which members cannot append, so some removals come before any.
		stages = []func(){w.removeMembers, w.crowdOutCore, w.runLoad, w.disruptCore, w.returnToSmallDisks}
	}
	stages = append(stages, w.impairVoter, w.replaceFullVoters)
	w.requireService(afterRepair)
	for _, stage := range stages {
		if w.failed == nil {
			stage()
		}
	}
}

// runFor lets d pass.
func (w *World) runFor(d time.Duration) {
	end := w.now + d
	w.run(func() bool { return w.now >= end })
}

// runLoad has the clients work for a while, so that memtables are sealed while writes are in flight.
func (w *World) runLoad() {
	w.resumeClients()
	w.runFor(time.Second + w.upTo(3*time.Second))
	w.hasLoad = false
	w.requireService(afterLoad)
}

// disruptCore forces elections and restarts, without the store in some seeds.
func (w *World) disruptCore() {
	if w.plan.Liveness.StoreDown {
		w.evictEverything()
		w.bucket.goDown()
	}
	for range 3 {
		if w.failed != nil {
			return
		}
		elections := w.stats.Elections
		if w.rand.IntN(3) == 0 {
			w.handOver()
		} else {
			w.killAndRestart()
		}
		if w.plan.Liveness.SyncTime > 0 && w.stats.Elections > elections {
			w.reach(SlowElection)
		}
	}
}

// evictEverything has the members of the core evict their files, as the watermark of a crowded disk would.
func (w *World) evictEverything() {
	for _, r := range w.core() {
		if r.node != nil && !w.bucket.neverEvicts(r) {
			r.node.Driver().BeginTier(true, r.clock().Add(w.timeFor(afterKill)))
		}
	}
	w.runFor(5*time.Second + 4*w.plan.Liveness.SyncTime)
}

func (w *World) handOver() {
	to := pick(w.rand, w.core()...)
	w.requestChange(membership.Transfer, to.id)
	w.requireService(afterHandover)
}

// killAndRestart kills one member of the core, or all of them.
func (w *World) killAndRestart() {
	killed := w.core()
	if w.rand.IntN(3) > 0 {
		killed = []*replica{pick(w.rand, killed...)}
	}
	for _, r := range killed {
		w.traceFault("node %d is killed", r.id)
		r.crash(pick(w.rand, vfs.KeepNone, vfs.KeepRandom, vfs.KeepAll))
		w.schedule(w.upTo(time.Second), evStart, r, 0)
		if w.bucket.isDown() {
			w.reach(RestartWithoutStore)
		}
	}
	w.requireService(afterKill)
}

// removeMembers asks for the removal of a member of the core, which the cluster must not allow if the
// voters that remain cannot commit. In some seeds, it then removes a voter that is not repaired.
func (w *World) removeMembers() {
	if w.countVoters() < 3 {
		return
	}
	// The longest sync has to end before a frozen disk stands out from the slow ones.
	w.runFor(5*time.Second + 5*w.plan.Liveness.SyncTime)
	// While writes are rejected, the cluster may rely on a full voter outside the core. See "Membership changes"
	// in docs/reference/cluster.md.
	if slices.ContainsFunc(w.core(), func(r *replica) bool { return r.node != nil && r.node.Driver().IsDiskLow() }) {
		return
	}
	victim := pick(w.rand, w.core()...)
	w.requestChange(membership.ForceLeave, victim.id)
	w.requireService(afterCoreRemoval)
	if !w.isMember(victim) {
		w.admin.planRemoval(victim.id)
		return
	}
	i := slices.IndexFunc(w.nodes, func(r *replica) bool { return r.lasting != repaired && w.members().IsVoter(r.id) })
	if i < 0 || w.failed != nil || w.rand.IntN(2) == 0 {
		return
	}
	stalled := w.nodes[i]
	if stalled.lasting == staysFrozen || stalled.lasting == staysFull {
		w.reach(StalledVoterRemoval)
	}
	w.admin.planRemoval(stalled.id)
	w.require(afterStalledRemoval, w.admin.isIdle)
	w.requireService(afterStalledRemoval)
}

// requestChange sends one request to a member of the core, and waits for whatever response.
func (w *World) requestChange(op membership.Op, id uint64) {
	r := pick(w.rand, w.core()...)
	if r.node == nil {
		return
	}
	timeout := w.timeFor(afterHandover)
	change := r.node.Driver().BeginChange(op, id, r.clock().Add(timeout))
	r.scheduleStep(evTurn)
	w.poll(w.now+timeout, func() bool {
		_, done := change.Outcome()
		return done
	})
	err, done := change.Outcome()
	w.traceFault("change %d of node %d: done %t, %v", op, id, done, err)
}

// returnToSmallDisks repairs the store and the other members, but leaves the disks as small as they are.
func (w *World) returnToSmallDisks() {
	if !w.plan.Disks.AreSmall() {
		return
	}
	w.bucket.comeBack()
	for _, r := range w.nodes {
		w.repairMachine(r)
		r.isInCore = !r.old
	}
	w.requireService(afterReturn)
}

func (w *World) timeFor(s situation) time.Duration {
	return s.within + time.Duration(s.syncs)*w.plan.Liveness.SyncTime
}

// require runs the simulation until the condition holds. Exceeding the situation's time is a violation.
func (w *World) require(s situation, holds func() bool) {
	if w.failed != nil || w.poll(w.now+w.timeFor(s), holds) {
		return
	}
	w.failf("the core does not serve %s within %v: %s", s.name, w.timeFor(s), w.describe())
}

// requireService requires that every member of the core serves.
func (w *World) requireService(s situation) {
	w.traceFault("the core must serve %s", s.name)
	mayBeFull := w.plan.Disks.AreSmall() && w.bucket.isDown()
	var probes [maxReplicas]struct{ write, read probe }
	w.require(s, func() bool {
		haveAllServed := true
		for _, r := range w.core() {
			p := &probes[r.index]
			hasWritten := mayBeFull || p.write.hasSucceeded(r, r.beginPut)
			hasRead := p.read.hasSucceeded(r, r.beginBarrier)
			haveAllServed = haveAllServed && hasWritten && hasRead
		}
		return haveAllServed
	})
}

// A probe is a request that is repeated until it succeeds.
type probe struct {
	request     *node.Pending
	incarnation uint32
	retryAt     time.Duration
}

// hasSucceeded reports whether the request has succeeded on r. It calls begin if none is in flight.
func (p *probe) hasSucceeded(r *replica, begin func(deadline time.Time) *node.Pending) bool {
	if p.request != nil {
		_, err, done := p.request.Outcome()
		if done && err == nil {
			return true
		}
		if !done && p.incarnation == r.incarnation {
			return false
		}
		r.lastRejection = err
		p.request, p.retryAt = nil, r.w.now+backoff
	}
	if r.node != nil && r.w.now >= p.retryAt {
		// A write may wait for the syncs in progress, and for its own, on the leader and on a follower.
		p.request, p.incarnation = begin(r.clock().Add(requestTimeout+4*r.w.plan.Liveness.SyncTime)), r.incarnation
		r.scheduleStep(evTurn)
	}
	return false
}

func (r *replica) beginPut(deadline time.Time) *node.Pending {
	put := ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Append(nil, "live/", r.id), Value: []byte("yes")}
	return r.node.Driver().Begin(&ledger.Command{Principal: "probe", Ops: []ledger.WriteOp{put}}, deadline)
}

func (r *replica) beginBarrier(deadline time.Time) *node.Pending {
	return r.node.Driver().BeginBarrier(deadline)
}
