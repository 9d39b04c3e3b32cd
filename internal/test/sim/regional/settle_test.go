package regional

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// settle ends an incident as the runbook says, and checks the ledger.
func (o *operator) settle() {
	o.cluster = o.expectedSurvivor()
	o.logf("the incident ends; cluster %.8s must survive", o.cluster)
	for _, p := range o.all {
		if p.side = 0; p.Node == nil && !p.retired && !p.isCopy {
			p.start()
		}
	}
	if o.awaitLeader(); len(o.failovers) > 0 {
		o.recoverLostRegions()
	}
	o.repairMembers()
	o.awaitStaging()
	o.resumeOwnership()
	o.removeStaging()
	since := o.now
	o.runUntil("a write", func() bool { return o.load.lastAck[o.cluster] > since })
	o.load.checkLedger(o.mostAdvanced())
}

// expectedSurvivor returns the cluster that must continue the ledger once the network has healed:
// that of the last failover, unless the former cluster has removed all of its members.
func (o *operator) expectedSurvivor() string {
	cluster := o.cluster
	for _, f := range o.failovers {
		if f.Cluster != cluster {
			continue
		}
		former := o.running(func(p *process) bool { return p.ClusterID() == cluster })
		if len(former) > 0 {
			members := slices.MaxFunc(former, func(a, b *process) int { return cmp.Compare(a.Driver().Probe().Last, b.Driver().Probe().Last) }).Driver().Probe().Members
			if !slices.ContainsFunc(f.Survivors, func(s failover.Survivor) bool {
				return members.HasInstance(s.NodeID, o.machineAt(s.RaftAddr).instance)
			}) {
				o.count(failedOverRemoved)
				continue
			}
		}
		cluster = f.NewCluster
	}
	return cluster
}

// leader returns the ready leader of the surviving cluster, or nil.
func (o *operator) leader() (leader *process) {
	var term uint64
	for _, p := range o.all {
		if p.Node == nil || p.isCopy || p.ClusterID() != o.cluster {
			continue
		}
		if st, _, _ := p.Driver().QuickProbe(); st.Role == raft.Leader && st.Term >= term && p.Status().Ready {
			leader, term = p, st.Term
		}
	}
	return leader
}

func (o *operator) awaitLeader() (leader *process) {
	o.t.Helper()
	o.runUntil("a leader of cluster "+o.cluster[:8], func() bool {
		leader = o.leader()
		return leader != nil
	})
	return leader
}

// isMember reports whether a running machine is in the surviving cluster's membership.
func (o *operator) isMember(p *process) bool {
	leader := o.leader()
	if leader == nil || p.isCopy || p.ClusterID() != o.cluster {
		return false
	}
	m, ok := leader.Driver().Probe().Members.Get(p.id)
	return ok && m.Instance == p.Instance()
}

func (o *operator) members() []*process { return o.running(o.isMember) }

// mostAdvanced returns a machine that has every write that the surviving cluster has acknowledged.
func (o *operator) mostAdvanced() *process {
	return slices.MaxFunc(o.running(func(p *process) bool { return p.ClusterID() == o.cluster }),
		func(a, b *process) int { return cmp.Compare(a.Ledger().NextSeq(), b.Ledger().NextSeq()) })
}

// awaitConvergence waits until the running members have all that the leader has now.
func (o *operator) awaitConvergence() {
	o.t.Helper()
	size := o.awaitLeader().Ledger().NextSeq()
	members := o.members()
	o.runUntil("the members to catch up", func() bool {
		return !slices.ContainsFunc(members, func(p *process) bool { return p.Ledger().NextSeq() < size || !p.Status().Ready })
	})
}

func isRejection(err error) bool { return errors.As(err, new(*nodeapi.ChangeError)) }

// join asks contact to add an empty machine, which starts on contact's side if that succeeds.
func (o *operator) join(contact, p *process, learner bool) error {
	r := nodeapi.JoinRequest{NodeID: p.id, Instance: o.rand.Uint64() | 1, RaftAddr: p.raftAddr, HTTPAddr: p.httpAddr, Region: p.region, Learner: learner}
	p.contact, p.side, p.retired = contact, contact.side, true
	err := o.awaitChange(contact, func(deadline time.Time) *node.PendingChange { return contact.Driver().BeginJoin(r, deadline) })
	if o.logf("%v joins at %v: %v", p, contact, err); err == nil {
		s := contact.Status()
		p.join, p.retired = &datadir.JoinInfo{ClusterID: s.ClusterID, LedgerID: s.LedgerID, Members: s.Members, Instance: r.Instance}, false
		p.start()
	}
	return err
}

// remove asks contact to remove a member.
func (o *operator) remove(contact, p *process) error {
	was := p.removedFrom
	p.removedFrom = append(slices.Clip(was), contact.ClusterID())
	err := o.requestChange(contact, membership.Leave, p.id)
	if o.logf("%v removes %v: %v", contact, p, err); isRejection(err) {
		p.removedFrom = was
	}
	return err
}

// forceRemove stops a member and removes it by force, which is safe only for a stopped member.
func (o *operator) forceRemove(contact, p *process) {
	crash(p)
	err := o.requestChange(contact, membership.SplitLeave, p.id)
	o.logf("%v removes %v by force: %v", contact, p, err)
}

// repairMembers replaces the members that are gone, removes surplus ones, and switches off the
// machines that are not members.
func (o *operator) repairMembers() {
	for began := o.now; o.repairMember(); o.runFor(o.step) {
		if o.now > began+time.Minute {
			o.must(errors.New("the members cannot be repaired"))
		}
	}
	for _, p := range o.all {
		if p.removedFrom = nil; !p.isCopy && (p.Node == nil || !o.isMember(p)) {
			crash(p)
			p.retired = true
		}
	}
	o.awaitConvergence()
}

// repairMember attempts the next repair, and reports whether one was needed.
func (o *operator) repairMember() bool {
	leader := o.awaitLeader()
	members, have := leader.Driver().Probe().Members, map[string]int{}
	var surplus *process
	for _, m := range members.Members {
		switch p := o.machineAt(m.RaftAddr); {
		case p.Node == nil || !o.isMember(p):
			o.forceRemove(leader, p)
			return true
		case have[p.region] == o.size[p.region]:
			surplus = p
		case m.Role != raft.Voter && m.Role != raft.Learner:
			return true // it is being promoted
		default:
			have[p.region]++
		}
	}
	for _, region := range regions() {
		if have[region] < o.size[region] {
			_ = o.join(leader, o.newMachine(o.newID(), region), region != o.home) // retried by the caller
			return true
		}
	}
	if surplus != nil && o.remove(leader, surplus) != nil {
		o.runFor(time.Second)
	}
	return surplus != nil
}

// checkMembers checks that every member can read every entry, and that the watcher catches up.
func (o *operator) checkMembers() {
	size := o.awaitLeader().Ledger().NextSeq()
	if v := o.watcher; !o.runAtMost(20*time.Second, func() bool { return v.seen.Size() > size && v.isPrefix && !v.source.retired }) {
		o.must(fmt.Errorf("the watcher stays at entry %d of %d: %w", v.seen.Size(), size, v.problem))
	}
	o.load.stopped = true
	o.runFor(writeTimeout)
	o.awaitConvergence()
	for _, p := range o.members() {
		o.load.checkLedger(p)
		for _, g := range p.Ledger().Placements() {
			if g.Cold {
				o.count(evicted)
			}
		}
	}
}
