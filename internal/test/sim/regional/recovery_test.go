package regional

import (
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// noticeDelay is how long a survivor that reaches no other member needs to post its notice.
	noticeDelay = failover.CallTimeout + 2*tierInterval
	// fenceDelay is how long running members may need from the survivor's start until they have read
	// that notice.
	fenceDelay = noticeDelay + 2*tierInterval
	// pulseDelay is how long the members need to receive another's next pulse, and to store it.
	pulseDelay = 12 * time.Second
)

// recoverDisk runs scribe recover on a stopped machine.
func (o *operator) recoverDisk(p *process, fromCopy bool) (*recovery.Plan, error) {
	r, err := recovery.Prepare(recovery.Options{FS: p.disk, Dir: dataDir, FromCopy: fromCopy, Now: o.clock})
	if err != nil {
		return nil, err
	}
	o.must(r.Do())
	o.must(r.Close())
	return r.Plan, nil
}

// loseZone leaves one voter alone, and recovers it. The other members have lost power, or keep
// running behind a partition. They come back, are fenced, and give their writes to scribe reconcile.
// The object store stays reachable from every side.
func (o *operator) loseZone() {
	o.awaitConvergence()
	members := o.members()
	if len(members) == 1 {
		return
	}
	survivor := pick(o.rand, o.running(func(p *process) bool { return o.isMember(p) && p.region == o.home }))
	old := slices.DeleteFunc(members, func(p *process) bool { return p == survivor })
	for _, p := range old {
		p.side = 1
	}
	o.runFor(o.upTo(3 * time.Second)) // the survivor falls behind
	hasPower := o.rand.IntN(2) == 0
	if !hasPower {
		crash(old...)
		o.runFor(o.upTo(time.Second))
	}
	pick(o.rand, []func(...*process){crash, stop})(survivor)
	plan, err := o.recoverDisk(survivor, false)
	o.must(err)
	o.logf("%v is recovered as cluster %.8s; the others have power: %t", survivor, plan.ClusterID, hasPower)
	o.count(recovered)
	former := o.cluster
	o.cluster, o.recoveredFrom = plan.ClusterID, former
	survivor.start()
	if hasPower {
		o.load.fencedAt[former] = o.now + fenceDelay
		o.count(fencedWhileRunning)
	} else {
		o.load.fencedAt[former] = o.now
		o.bringBack(old)
	}
	o.awaitFenced(old...)
	for _, p := range old {
		p.side = 0
	}
	o.reconcile()
}

// bringBack starts the old members of a recovered cluster, which reach the survivor or only the
// archive.
func (o *operator) bringBack(old []*process) {
	if o.rand.IntN(2) == 0 {
		o.runFor(noticeDelay)
		o.count(fencedByArchive)
	} else {
		o.count(fencedBySurvivor)
		for _, p := range old {
			p.side = 0
		}
	}
	for _, p := range old {
		o.runFor(o.upTo(time.Second))
		p.start()
	}
}

// A snapshot is a copy of a member's disk for a later rehearsal.
type snapshot struct {
	of   *process
	disk *vfs.Mem
}

// takeSnapshot copies a member's disk, and lets the cluster run on. A rehearsal on that copy must
// then never fence a present member, whatever happens to the original.
func (o *operator) takeSnapshot() {
	o.awaitConvergence()
	p := pick(o.rand, o.members())
	o.staging.snapshot = &snapshot{p, p.disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})}
	o.runFor(pulseDelay)
	o.staging.immune = o.members()
}

// stageSnapshot rehearses a recovery on the snapshot, and forgets --from-copy.
func (o *operator) stageSnapshot(side int) {
	o.rehearseWithoutFlag(o.staging.snapshot.of, o.staging.snapshot.disk, side)
}

// rehearseWithoutFlag recovers a copy of a member's disk as if it were the original. It returns the
// stopped machine.
func (o *operator) rehearseWithoutFlag(original *process, disk *vfs.Mem, side int) *process {
	p := o.copyToStaging(original, side)
	p.origin, p.disk = stagedWithoutFlag, disk
	plan, err := o.recoverDisk(p, false)
	o.must(err)
	o.staging.rehearsal = plan.ClusterID
	return p
}

// checkRehearsal checks that the rehearsal has fenced no machine that could know better. It runs at
// every step.
func (w *world) checkRehearsal() {
	s := &w.staging
	if s.rehearsal == "" || w.now%w.heartbeat != 0 {
		return
	}
	for _, p := range s.immune {
		if p.Node == nil {
			continue
		}
		if f := p.Status().Fenced; f != nil && f.Cluster == s.rehearsal {
			w.failf("a rehearsal fences %v", p)
		}
	}
}

// rehearseOnFreshCopy starts a rehearsal without --from-copy so soon that no member has a newer pulse
// than the copy. Only the original can then expose the copy. If the original stays stopped, the
// rehearsal is indistinguishable from a disaster, and production must continue once the original
// starts or the operator lifts the fence.
func (o *operator) rehearseOnFreshCopy() {
	o.awaitConvergence()
	members := o.members()
	original := pick(o.rand, members)
	isStopped := len(members) > 1 && o.rand.IntN(2) == 0
	others := slices.DeleteFunc(slices.Clone(members), func(p *process) bool { return p == original })
	if isStopped {
		stop(original)
		o.staging.wasAbsent.Store(true) // fenced members renew no lease
	} else {
		o.staging.immune = members
	}
	copied := original.disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	o.staging.isPlanned, o.staging.createdAt = true, o.now
	o.useStaging(o.rehearseWithoutFlag(original, copied, 0))
	if !isStopped {
		o.count(rehearsalRejected)
		o.runFor(fenceDelay)
		return
	}
	o.awaitFenced(others...)
	if o.rand.IntN(2) == 0 {
		o.count(unfencedByOriginal)
		original.start()
	} else {
		o.count(unfencedByOperator)
		o.unfence(pick(o.rand, others))
	}
	o.runUntil("the end of the fence", func() bool {
		return !slices.ContainsFunc(others, func(p *process) bool { return p.Status().FaultCode == condition.FencedByRecovery })
	})
}

// unfence runs scribe recover --unfence on a member, and starts it again.
func (o *operator) unfence(p *process) {
	stop(p)
	fence, err := recovery.Unfence(p.disk, dataDir, func(*identity.Failover) error { return nil })
	o.must(err)
	if fence == nil {
		o.must(fmt.Errorf("the fence of %v was not durable", p))
	}
	p.start()
}
