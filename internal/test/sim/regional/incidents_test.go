package regional

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/vfs"
)

// makeMistakes makes mistakes on a healthy cluster.
func (o *operator) makeMistakes() {
	for range 3 {
		pick(o.rand, []func(){o.restartMember, o.cloneDisks, o.reuseID, o.wipeDisk, o.removeLiveVoter, o.removeLiveVoter, o.moveMember})()
		o.runFor(o.upTo(time.Second))
		o.awaitLeader()
	}
}

// loseRegion partitions the network, changes members on both sides, and usually fails over once or
// twice. The object store stays reachable from every side.
func (o *operator) loseRegion() {
	members := o.awaitLeader().Driver().Probe().Members
	o.voters = slices.DeleteFunc(o.members(), func(p *process) bool { return !members.IsVoter(p.id) })
	if o.rand.IntN(5) == 0 {
		if p := pick(o.rand, o.running(func(p *process) bool { return p.region != o.home })); p != nil {
			o.logf("%v is down", p)
			crash(p)
		}
	}
	o.partition(1, o.home)
	if o.rand.IntN(3) == 0 { // long enough to compact and sweep
		o.runFor(3 * o.supervisor.deleteAfter)
	}
	o.disturb()
	first := o.failOver(0)
	o.disturb()
	if first == "" || o.rand.IntN(3) == 0 {
		return
	}
	o.partition(2, first)
	o.disturb()
	if o.failOver(0) != "" {
		o.count(failedOverTwice)
		o.disturb()
	}
}

// partition moves a region's machines on side 0 to another side.
func (o *operator) partition(side int, region string) {
	o.logf("region %s is cut off", region)
	for _, p := range o.all {
		if p.region == region && p.side == 0 {
			p.side = side
		}
	}
}

// disturb does something that is risky during a partition, or just waits.
func (o *operator) disturb() {
	o.runFor(o.upTo(2 * time.Second))
	pick(o.rand, []func(){o.addReplica, o.addReplica, o.removeUnreachable, o.replaceUnreachable, o.restartMember, o.cloneDisks, func() {}, func() {}})()
}

// failOver asks a machine on a side to fail over, without force. It returns the new voters' region,
// or "" if there was no failover.
func (o *operator) failOver(side int) (region string) {
	var here []*process
	o.runAtMost(5*time.Second, func() bool {
		here = o.running(func(p *process) bool { return p.side == side && !p.isCopy })
		return !slices.ContainsFunc(here, func(p *process) bool { return p.Driver().Probe().Leader != 0 })
	})
	p := pick(o.rand, here)
	if p == nil {
		return ""
	}
	c := o.startCommand(p, failover.Request{Confirm: true, Cluster: p.ClusterID()})
	if !o.runAtMost(30*time.Second, func() bool { return c.ended }) {
		o.must(fmt.Errorf("the failover on %v does not end: %+v, %v", p, c.plan, c.err))
	}
	if o.logf("failover on %v: %v", p, c.err); c.err != nil {
		return ""
	}
	o.count(failedOver)
	o.failovers = append(o.failovers, c.plan)
	o.runAtMost(3*time.Second, func() bool { return o.load.firstAck[c.plan.NewCluster] != 0 })
	return c.plan.Region
}

// pickLeader returns the leader of any cluster on any side, or nil.
func (o *operator) pickLeader() *process {
	return pick(o.rand, o.running(func(p *process) bool { return !p.isCopy && p.Driver().Probe().Role == raft.Leader }))
}

// addReplica joins a replica of another region to either side of a partition.
func (o *operator) addReplica() {
	if leader := o.pickLeader(); leader != nil {
		region := pick(o.rand, slices.DeleteFunc(regions(), func(r string) bool { return r == leader.region }))
		o.count(joinedInPartition)
		_ = o.join(leader, o.newMachine(o.newID(), region), true) // any outcome is allowed
		o.runFor(o.lease + time.Second)
	}
}

// removeUnreachable removes the members that a leader cannot reach. They keep running.
func (o *operator) removeUnreachable() {
	leader := o.pickLeader()
	if leader == nil {
		return
	}
	for _, m := range leader.Driver().Probe().Members.Members {
		if p := o.machineAt(m.RaftAddr); p.side != leader.side && leader.Node != nil {
			o.count(removedInPartition)
			_ = o.remove(leader, p) // any outcome is allowed
		}
	}
	o.runFor(o.lease)
}

// replaceUnreachable joins an empty machine with the id of a replica that a leader cannot reach. The
// replica keeps running.
func (o *operator) replaceUnreachable() {
	leader := o.pickLeader()
	if leader == nil {
		return
	}
	for _, m := range leader.Driver().Probe().Members.Members {
		if p := o.machineAt(m.RaftAddr); p.side != leader.side && m.Role == raft.Learner && leader.Node != nil {
			o.count(reusedIDInPartition)
			was := p.removedFrom
			p.removedFrom = append(slices.Clip(was), leader.ClusterID())
			if isRejection(o.join(leader, o.newMachine(p.id, p.region), true)) {
				p.removedFrom = was
			}
			return
		}
	}
}

// restartMember cuts a member's power. Any copy of a disk is started again meanwhile.
func (o *operator) restartMember() {
	p := pick(o.rand, o.running(func(p *process) bool { return !p.isCopy }))
	o.logf("%v restarts", p)
	o.count(restarted)
	crash(p)
	for _, copied := range o.all {
		if copied.isCopy && !copied.retired && copied.Node == nil {
			_ = copied.tryStart() // the invariants apply if it starts
		}
	}
	o.runFor(o.upTo(2 * time.Second))
	p.start()
}

// cloneDisks starts new machines from snapshots of the disks of a region. They either have another
// cluster name or can reach their originals, because otherwise a copy looks like a member that has
// moved.
func (o *operator) cloneDisks() {
	region, renamed := pick(o.rand, o.running(nil)).region, o.rand.IntN(2) == 0
	for _, p := range o.running(func(p *process) bool { return p.region == region && !p.isCopy }) {
		copied := o.newMachine(p.id, p.region)
		copied.disk, copied.isCopy, copied.side = p.disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone}), true, p.side
		if renamed {
			copied.clusterName, copied.side = "staging", o.rand.IntN(2)
		}
		o.count(cloned)
		o.logf("%v is copied to machine %d: %v", p, copied.machine, copied.tryStart())
	}
}

// reuseID joins an empty machine with the settings of a running member, which must stay a member.
func (o *operator) reuseID() {
	o.awaitConvergence()
	leader, p := o.awaitLeader(), pick(o.rand, o.members())
	o.count(reusedID)
	_ = o.join(leader, o.newMachine(p.id, p.region), p.region != o.home) // checked below
	if m, _ := o.awaitLeader().Driver().Probe().Members.Get(p.id); m.Instance != p.Instance() {
		o.must(fmt.Errorf("a new machine has taken the place of %v, which is running", p))
	}
}

// wipeDisk replaces a member's disk and starts it with the settings that created the ledger. The
// member is then removed, and another takes its place.
func (o *operator) wipeDisk() {
	o.awaitConvergence()
	leader := o.awaitLeader()
	p := pick(o.rand, o.running(func(p *process) bool { return p != leader && o.isMember(p) }))
	if p == nil {
		return
	}
	o.count(wipedOne)
	o.wipe(p)
	p.restore = o.rand.IntN(2) == 0
	o.startWiped(p)
	o.repairMembers()
}

func (o *operator) wipe(p *process) {
	crash(p)
	p.disk, p.join = vfs.NewMem(), nil
}

// startWiped starts a machine with an empty disk, which must not create a ledger. It waits, or exits
// if it has nothing to restore.
func (o *operator) startWiped(p *process) {
	err := p.tryStart()
	if o.logf("%v starts with an empty disk: %v", p, err); !errors.Is(err, errWaits) && !errors.Is(err, archive.ErrNothingPublished) {
		o.must(fmt.Errorf("%v does not wait with its empty disk, although the ledger exists: %v", p, err))
	}
	p.retired = true
}

// removeLiveVoter removes a running voter while another one is down. Writes must continue.
func (o *operator) removeLiveVoter() {
	o.awaitConvergence()
	leader := o.awaitLeader()
	voters := o.running(func(p *process) bool {
		return o.isMember(p) && p != leader && leader.Driver().Probe().Members.IsVoter(p.id)
	})
	if len(voters) < 2 {
		return
	}
	crash(voters[0])
	o.runFor(o.upTo(4 * time.Second))
	if err := o.remove(leader, pick(o.rand, []*process{leader, voters[1]})); isRejection(err) {
		o.count(keptQuorum)
	}
	since := o.now
	if !o.runAtMost(20*time.Second, func() bool { return o.load.lastAck[o.cluster] > since }) {
		o.must(errors.New("the removal of a voter has cost the quorum"))
	}
	voters[0].start()
}

// moveMember moves a member's disk to another machine, which must not be mistaken for a copy.
func (o *operator) moveMember() {
	o.awaitConvergence()
	p := o.move(pick(o.rand, o.members()))

	// If a member moved next without knowing this address, all addresses might have changed at the same time.
	// docs/operations/cluster.md requires a recovery then.
	lacksAddress := func(member *process) bool {
		m, _ := member.Driver().Probe().Members.Get(p.id)
		return m.RaftAddr != p.raftAddr
	}
	o.runUntil("the record of the new address", func() bool {
		return !lacksAddress(o.awaitLeader()) && !slices.ContainsFunc(o.members(), lacksAddress)
	})
}

func (o *operator) move(p *process) *process {
	crash(p)
	to := o.newMachine(p.id, p.region)
	to.disk, to.removedFrom, p.retired = p.disk, p.removedFrom, true
	if i := slices.Index(o.voters, p); i >= 0 {
		o.voters[i] = to
	}
	o.logf("%v moves to machine %d", p, to.machine)
	o.count(moved)
	to.start()
	return to
}

// loseAllDisks replaces every disk, starts a machine with its usual settings, and then restores the
// ledger from the archive or from an older backup. Only the writes that the source lacks may be lost,
// or, if the archive has survived, those that the archive lacks.
func (o *operator) loseAllDisks() {
	var latest archive.Latest
	o.runUntil("a publication", func() bool {
		latest = o.bucket.latest()
		return latest.TreeSize > 0
	})
	source, how := o.bucket, restored
	if o.rand.IntN(2) == 0 {
		source, how = source.copyArchive(), restoredBackup
		o.runFor(o.upTo(4 * time.Second))
	}
	// A second environment might publish in the archive before the operator restores it.
	if now := o.bucket.latest(); how == restoredBackup && !o.staging.isPlanned && now.TreeSize > latest.TreeSize && o.rand.IntN(3) > 0 {
		latest, how = now, restoredNewer
	}
	for x, seq := range o.load.checkLedger(o.mostAdvanced()) {
		if seq >= latest.TreeSize {
			x.excusedAt = o.now
		}
	}
	first := pick(o.rand, o.running(func(p *process) bool { return o.isMember(p) && p.region == o.home }))
	for _, p := range o.all {
		o.wipe(p)
		p.retired, p.restore = true, false
	}
	o.count(wipedAll)
	o.staging.wasAbsent.Store(true)
	o.startWiped(first)
	o.runFor(o.upTo(time.Second))
	if how == restoredNewer {
		o.restoreOlderBackup(first, source)
		return
	}
	if o.bucket = source; how == restoredBackup && o.isLastIncident && o.rand.IntN(3) > 0 {
		source.readOnly, o.bucket, how = true, nil, restoredReadOnly // the other members have no store
	}
	first.bucket, first.restore, first.retired = source, true, false
	first.start()
	o.logf("%v: %s with %d entries", first, how, latest.TreeSize)
	o.count(how)
	o.cluster = first.ClusterID()
	o.runFor(o.upTo(3 * time.Second))
}
