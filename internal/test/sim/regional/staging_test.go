package regional

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// ownerLease is how long an owner record lasts without a renewal, with a period of tierInterval.
	ownerLease = 4 * time.Second
	// maxLeaderGap is how long production may lack a leader that reaches the stores, and still count
	// as alive throughout.
	maxLeaderGap = ownerLease / 2
	// readSuspension is how long cold reads may still fail once the store is reachable again.
	readSuspension = 5 * time.Second
	// noRoute is the side of machines that reach no production machine.
	noRoute = -1
)

// staging is a second environment that an operator has made from production. It shares production's
// object store and key store. Its machines are not in world.all.
type staging struct {
	machines  []*process
	isPlanned bool          // it exists, or will during the current incident
	createdAt time.Duration // zero until then
	// isExact indicates that the machines have production's host names and paths. They would be
	// production itself in its absence, so they run only beside it.
	isExact      bool
	isDiscarding bool // the operator is dropping its publications

	snapshot  *snapshot  // if set, the environment is a rehearsal on this copy
	rehearsal string     // the cluster that a recovery without --from-copy has created
	immune    []*process // the machines that it must never fence

	// wasAbsent indicates that production has not been alive with access to its stores throughout the
	// incident. Only then may staging change them.
	wasAbsent atomic.Bool
	ledAt     time.Duration // when production last had a leader with that access
}

// observeProduction updates wasAbsent. It runs at every step.
func (w *world) observeProduction() {
	s := &w.staging
	if !w.isStoreCut.Load() && slices.ContainsFunc(w.all, func(p *process) bool {
		if p.Node == nil || p.isCopy {
			return false
		}
		st, _, _ := p.Driver().QuickProbe()
		return st.Role == raft.Leader
	}) {
		s.ledAt = w.now
	}
	// A failover by members that production has removed is void, but takes the stores until then.
	isDisplaced := slices.ContainsFunc(w.all, func(p *process) bool {
		return p.Node != nil && len(p.removedFrom) > 0 && !slices.Contains(p.removedFrom, p.ClusterID())
	})
	if isDisplaced || w.now-s.ledAt > maxLeaderGap {
		s.wasAbsent.Store(true)
	}
	if s.isExact && (s.wasAbsent.Load() || slices.ContainsFunc(w.all, (*process).isTakeoverPending)) {
		s.switchOff()
	}
}

// isTakeoverPending reports whether p's cluster has failed over, but has not yet taken all its
// stores. An exact image of p can then take them first (docs/reference/backups.md, "Ownership in
// rare cases").
func (p *process) isTakeoverPending() bool {
	if p.Node == nil {
		return false
	}
	return slices.ContainsFunc([]*bucket{p.bucket, p.w.supervisor.keys}, func(store *bucket) bool {
		if store == nil {
			return false
		}
		owner, err := ownership.Read(context.Background(), store.mem)
		return err == nil && slices.Contains(p.ReplacedClusters(), owner.Cluster)
	})
}

func (s *staging) switchOff() {
	crash(s.machines...)
	for _, p := range s.machines {
		p.retired = true
	}
}

// observeStop sets wasAbsent if p is the last running member of a production cluster on its side.
func (w *world) observeStop(p *process) {
	if !p.isStaging && !p.isCopy && len(w.running(func(q *process) bool { return q.ClusterID() == p.ClusterID() && !w.isCut(p, q) })) == 1 {
		w.staging.wasAbsent.Store(true)
	}
}

// planStaging creates the second environment at a random moment of the incident that follows.
func (o *operator) planStaging() {
	s := &o.staging
	s.isPlanned = true
	ways := []func(int){o.stageSettings, o.stageRestore, o.stageRestore, o.stageDisks, o.stageDisks, o.stageRecovery, o.stageBackup}
	if o.rand.IntN(3) == 0 {
		o.takeSnapshot()
		ways = []func(int){o.stageSnapshot}
	}
	o.runAfter(o.upTo(6*time.Second), func() {
		side := pick(o.rand, []int{0, noRoute, noRoute})
		pick(o.rand, ways)(side)
		s.createdAt = o.now
		for _, p := range s.machines {
			o.useStaging(p)
		}
	})
}

func (o *operator) newStagingMachine(id uint64, region string, side int) *process {
	p := o.makeMachine(id, region)
	p.bucket, p.clusterName, p.isStaging, p.side = o.bucket, "production", true, side
	o.staging.machines = append(o.staging.machines, p)
	return p
}

// stageSettings starts an empty machine with production's settings.
func (o *operator) stageSettings(side int) {
	if o.bucket != nil {
		o.newStagingMachine(1, o.home, side).origin = stagedSettings
	}
}

// stageRestore rehearses a restore that continues in production's archive.
func (o *operator) stageRestore(side int) {
	if o.bucket != nil {
		p := o.newStagingMachine(1, o.home, side)
		p.origin, p.restore = stagedRestore, true
	}
}

// stageBackup restores a backup, and then gives the machine production's settings.
func (o *operator) stageBackup(side int) {
	if o.bucket == nil || !o.bucket.isPublished() {
		return
	}
	p := o.newStagingMachine(1, o.home, side)
	p.origin = stagedBackup
	_ = o.restoreBackup(p, o.bucket.copyArchive()) // useStaging tries again
}

// stageDisks starts images of production's machines, with the same addresses in another network.
// With a route to production, they would be the copies of cloneDisks.
func (o *operator) stageDisks(int) {
	isWhole := o.rand.IntN(2) == 0
	o.staging.isExact = o.rand.IntN(2) == 0
	for _, p := range o.all {
		if !p.retired && !p.isCopy && (isWhole || p.region == o.home) {
			image := o.copyToStaging(p, noRoute)
			image.origin, image.raftAddr, image.httpAddr = stagedDisks, p.raftAddr, p.httpAddr
			if o.staging.isExact {
				image.host = p.host
			}
		}
	}
}

// stageRecovery runs scribe recover on a copy of one member's disk.
func (o *operator) stageRecovery(side int) {
	from := pick(o.rand, slices.DeleteFunc(slices.Clone(o.all), func(p *process) bool { return p.retired || p.isCopy }))
	if from == nil {
		return
	}
	p := o.copyToStaging(from, side)
	p.origin = stagedRecovery
	if _, err := o.recoverDisk(p, true); err != nil { // the disk is fenced, or has no state yet
		o.logf("the copy of %v cannot be recovered: %v", from, err)
		p.retired = true
	}
}

func (o *operator) copyToStaging(p *process, side int) *process {
	to := o.newStagingMachine(p.id, p.region, side)
	to.disk, to.bucket, to.restore, to.join = p.disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone}), p.bucket, p.restore, p.join
	return to
}

// useStaging keeps a machine started, writes through it, and sometimes restarts it.
func (o *operator) useStaging(p *process) {
	switch {
	case p.retired:
		return
	case p.Node == nil:
		err := p.tryStart()
		if o.logf("%v (%s) starts: %v", p, p.origin, err); err != nil {
			if p.origin == stagedSettings {
				o.count(stagedSettings)
			}
			o.runAfter(time.Second, func() { o.useStaging(p) })
			return
		}
		if o.count(p.origin); p.origin == stagedSettings && p.bucket.isPublished() {
			o.failf("%v creates a ledger beside production's archive", p)
		}
	case o.rand.IntN(100) == 0:
		pick(o.rand, []func(...*process){crash, stop})(p)
	default:
		p.Driver().Begin(&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: fmt.Append(nil, "staging/", o.rand.IntN(12)),
			Value: make([]byte, 600)}}}, o.clock().Add(writeTimeout))
		p.woken = true
	}
	o.runAfter(o.upTo(writePause*time.Duration(len(o.staging.machines))), func() { o.useStaging(p) })
}

// loseProduction stops every production machine or cuts them all off from the stores, for long
// enough that another cluster could take the stores over, compact and sweep.
func (o *operator) loseProduction() {
	o.runFor(o.upTo(4 * time.Second))
	machines := o.running(func(p *process) bool { return !p.isCopy })
	how := pick(o.rand, []event{stoppedAll, crashedAll, cutFromStores})
	o.logf("production: %s", how)
	switch o.count(how); how {
	case stoppedAll:
		stop(machines...)
	case crashedAll:
		crash(machines...)
	default:
		o.isStoreCut.Store(true)
	}
	o.runFor(2*ownerLease + 2*o.supervisor.deleteAfter + o.upTo(4*time.Second))
	if o.isStoreCut.Swap(false) {
		o.runFor(readSuspension)
	}
}

// awaitStaging gives the second environment the time to take the stores over, compact and sweep.
func (o *operator) awaitStaging() {
	if s := &o.staging; s.isPlanned {
		o.runUntil("the second environment", func() bool {
			return s.createdAt > 0 && o.now > s.createdAt+ownerLease+2*o.supervisor.deleteAfter
		})
	}
}

// removeStaging switches the second environment off permanently.
func (o *operator) removeStaging() {
	s := &o.staging
	s.switchOff()
	s.machines, s.isPlanned, s.isExact, s.createdAt = nil, false, false, 0
	s.snapshot, s.rehearsal, s.immune = nil, "", nil
	s.wasAbsent.Store(false)
}
