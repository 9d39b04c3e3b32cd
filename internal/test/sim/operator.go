package sim

import (
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// The operator manages membership, one procedure at a time. A procedure is a list of tasks, each
// retried until it succeeds. Requests go to a random running node.
type operator struct {
	w         *World
	steps     []task // remaining tasks, in order
	pending   *node.PendingChange
	pollsLeft int
	nextID    uint64
}

// A task is one step of a procedure. A local step calls the do field until it returns true. A
// membership step retries the change field until the request succeeds.
type task struct {
	name string
	// change sends a request to a node. It is nil for local steps.
	change func(n *node.Node, deadline time.Time) *node.PendingChange
	do     func() bool
	until  time.Duration // deadline; 0 for none
}

const operatorPollInterval = 150 * time.Millisecond

func (o *operator) start(w *World) {
	o.w, o.nextID = w, uint64(w.plan.Nodes)
	o.addReplicas()
	w.schedule(operatorPollInterval, evAdmin, nil, 0)
}

// isIdle reports whether all tasks are complete.
func (o *operator) isIdle() bool { return len(o.steps) == 0 }

// poll advances the current task.
func (o *operator) poll() {
	w := o.w
	w.schedule(operatorPollInterval, evAdmin, nil, 0)
	if o.isIdle() {
		return
	}
	t := o.steps[0]
	if t.until > 0 && w.now > t.until {
		o.pending = nil
		o.finishTask()
		return
	}
	if t.change == nil {
		if t.do() {
			o.finishTask()
		}
		return
	}
	if o.pending == nil {
		if r := w.pickRunning(); r != nil && w.isMember(r) {
			o.pending, o.pollsLeft = t.change(r.node, r.clock().Add(requestTimeout)), operatorMaxPolls
			r.scheduleStep(evTurn)
		}
		return
	}
	err, done := o.pending.Outcome()
	if !done {
		o.pollsLeft--
		if o.pollsLeft > 0 {
			return
		}
		err = errors.New("no response")
	}
	o.pending = nil
	w.traceFault("operator: %s: %v", t.name, err)
	if err == nil {
		o.finishTask()
	}
}

// operatorMaxPolls is the number of polls that the operator waits for a response, since the node
// may have crashed.
const operatorMaxPolls = 40

func (o *operator) finishTask() { o.steps = o.steps[1:] }

// members returns the newest configuration known to any node.
func (w *World) members() raft.Membership {
	var newest node.Probe
	for _, r := range w.nodes {
		if r.node != nil {
			if p := r.node.Driver().Probe(); p.Applied >= newest.Applied && len(p.Members.Members) > 0 {
				newest = p
			}
		}
	}
	return newest.Members
}

func (w *World) countVoters() (n int) {
	for _, m := range w.members().Members {
		if !m.Role.IsNonVoting() {
			n++
		}
	}
	return n
}

// isMember reports whether the machine's node is a member.
func (w *World) isMember(r *replica) bool {
	_, ok := w.members().Get(r.id)
	return ok && !r.old
}

// changeMembership starts a membership change after which the cluster still tolerates one failure.
func (o *operator) changeMembership() {
	if !o.isIdle() || o.w.bucket.hasCorruptObject() {
		return
	}
	w := o.w
	voters, machines := w.countVoters(), 0
	for _, r := range w.nodes {
		if r.id != 0 {
			machines++
		}
	}
	grow := (voters < 3 && w.plan.Nodes > 1) || (w.plan.Nodes == 1 && voters < 2) || (voters < 5 && w.rand.IntN(2) == 0)
	switch {
	case machines >= 8:
	case grow:
		w.countFault(Members)
		o.addMember(o.freshID(), w.rand.IntN(3) == 0)
	case voters >= 3:
		w.countFault(Members)
		m := w.members().Members
		out := m[w.rand.IntN(len(m))].ID
		if w.rand.IntN(3) == 0 && w.replica(out) != nil {
			o.planReplacement(out, voters)
			return
		}
		if w.rand.IntN(2) == 0 {
			o.addMember(o.freshID(), false)
		}
		o.planRemoval(out)
	}
}

// freshID returns an ID for a new member: either unused or that of a removed member.
func (o *operator) freshID() uint64 {
	o.nextID++
	if back := 1 + o.w.rand.Uint64N(o.nextID); o.w.replica(back) == nil {
		if _, ok := o.w.members().Get(back); !ok {
			return back
		}
	}
	return o.nextID
}

// planJoin plans the join of a node on an empty machine.
func (o *operator) planJoin(id uint64, learner bool) {
	w := o.w
	instance := w.rand.Uint64() | 1
	if w.rand.IntN(4) == 0 {
		instance = 0 // added manually, before the directory's instance is known
	}
	var info *datadir.JoinInfo
	o.addTasks(task{name: "query the cluster", do: func() bool {
		r := w.pickRunning()
		if r == nil || !w.isMember(r) {
			return false
		}
		o.decommissionRenewed(id)
		info = &datadir.JoinInfo{ClusterID: r.node.ClusterID(), Members: r.node.Status().Members, Instance: instance}
		return true
	}})
	start := task{name: "start", do: func() bool {
		r := w.addReplica(id)
		r.join = info
		w.traceFault("node %d will join", id)
		w.schedule(0, evStart, r, 0)
		return true
	}}
	request := nodeapi.JoinRequest{NodeID: id, Instance: instance, RaftAddr: address(id, "raft"), HTTPAddr: address(id, "http"), Learner: learner,
		Region: w.plan.regionOf(id)}
	join := task{name: "join", change: func(n *node.Node, deadline time.Time) *node.PendingChange {
		return n.Driver().BeginJoin(request, deadline)
	}}
	if w.rand.IntN(2) == 0 {
		o.addTasks(start, join)
	} else {
		o.addTasks(join, start)
	}
}

// addMember plans a join. A node that joins as a learner is either promoted or remains one.
func (o *operator) addMember(id uint64, learner bool) {
	w := o.w
	o.planJoin(id, learner)
	if learner && w.rand.IntN(2) == 0 {
		o.addTasks(task{name: "promote", change: func(n *node.Node, deadline time.Time) *node.PendingChange {
			return n.Driver().BeginChange(membership.Promote, id, deadline)
		}})
	}
	if !learner {
		o.addTasks(task{name: "wait until it votes", do: func() bool {
			o.stopUnidentified(id)
			m, ok := w.members().Get(id)
			return !ok || !m.Role.IsNonVoting()
		}})
	}
}

// stopUnidentified stops a machine that was removed before the cluster recorded its instance. It
// acts only after the faults have ended. Peers cannot reject such a machine, and it shares its
// address with its successor, so connections may keep reaching the old machine
// (docs/reference/cluster.md).
func (o *operator) stopUnidentified(id uint64) {
	w := o.w
	for _, r := range w.nodes {
		if !w.faults && r.id == id && r.old && r.node != nil && w.members().HasLeft(id, 0) && !w.members().HasLeft(id, r.node.Instance()) {
			w.traceFault("the old machine of node %d is stopped", id)
			r.stop()
		}
	}
}

// decommissionRenewed shuts down a machine that was removed while it was returning from a rollback under
// a new instance. It could otherwise claim the ID of its successor (docs/reference/cluster.md).
func (o *operator) decommissionRenewed(id uint64) {
	r, m := o.w.replica(id), o.w.members()
	if _, isMember := m.Get(id); !isMember && r != nil && r.node != nil && !m.HasLeft(id, 0) && !m.HasLeft(id, r.node.Instance()) {
		o.w.traceFault("the old machine of node %d is decommissioned early", id)
		r.stop()
		r.id = 0
	}
}

// planRemoval plans the removal of a member. Its machine is shut down immediately, or after a delay
// in which it may disrupt the cluster.
func (o *operator) planRemoval(id uint64) {
	w := o.w
	stays := w.now + w.upTo(5*time.Second)
	o.addTasks(task{name: "leave", change: func(n *node.Node, deadline time.Time) *node.PendingChange {
		return n.Driver().BeginChange(membership.ForceLeave, id, deadline) // the member may be the only key holder
	}}, task{name: "decommission", do: func() bool {
		r := w.replica(id)
		if r != nil && w.now < stays {
			return false
		}
		if r != nil {
			w.traceFault("the machine of node %d is decommissioned", id)
			r.stop()
			r.id = 0
		}
		return true
	}})
}

// planReplacement assigns a member's ID to a new machine while the old one still runs. Another
// member may be down meanwhile, and returns unaware of the change.
func (o *operator) planReplacement(id uint64, voters int) {
	w := o.w
	old := w.replica(id)
	var away *replica
	if x := w.pickRunning(); voters >= 4 && x != nil && x != old && w.isMember(x) {
		away = x
		o.addTasks(task{name: "take down", do: func() bool {
			w.traceFault("node %d is down while node %d is replaced", away.id, id)
			away.stop()
			return true
		}})
	}
	o.addTasks(task{name: "leave", change: func(n *node.Node, deadline time.Time) *node.PendingChange {
		return n.Driver().BeginChange(membership.ForceLeave, id, deadline) // the member may be the only key holder
	}})
	o.addMember(id, false)
	o.addTasks(task{name: "decommission the old machine", do: func() bool {
		old.stop()
		old.id, old.old = 0, false
		if away != nil {
			w.schedule(0, evStart, away, 0)
		}
		return true
	}})
}

// rollBackDisk restores a member's disk from an earlier copy. The member loses entries that it
// acknowledged, so the others must have them. Raft does not tolerate a lost vote, so the term must
// be unchanged.
func (o *operator) rollBackDisk(r *replica) {
	w := o.w
	if !o.isIdle() || r.old || w.countVoters() < 3 || !w.canLoseDisk(r) || w.bucket.hasCorruptObject() {
		return
	}
	if r.node.Driver().Probe().Leader == 0 {
		return // it may still vote in this term
	}
	term, life := r.node.Driver().Probe().Term, r.incarnation
	copied := r.disk.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	until := w.now + w.upTo(3*time.Second)
	o.addTasks(task{name: "roll back", do: func() bool {
		switch {
		case r.incarnation != life || r.node.Driver().Probe().Term != term || w.now > until+10*time.Second:
			return true // skip the rollback
		case w.now < until || !w.canLoseDisk(r) || !w.isFullyReplicated(r):
			return false
		}
		w.countFault(Rollback)
		w.traceFault("the disk of node %d is restored from an old copy", r.id)
		r.stop()
		r.disk.mem, r.rolledBack = copied, true
		w.schedule(w.upTo(500*time.Millisecond), evStart, r, 0)
		return true
	}}, task{name: "wait until it votes again", do: func() bool {
		m, ok := w.members().Get(r.id)
		return !ok || !m.Role.IsNonVoting()
	}})
}

func (o *operator) addTasks(steps ...task) { o.steps = append(o.steps, steps...) }

// transferLeadership transfers leadership to a given voter or to any voter.
func (o *operator) transferLeadership() {
	if !o.isIdle() || o.w.countVoters() < 2 {
		return
	}
	w := o.w
	w.countFault(Transfer)
	members := w.members().Members
	to := members[w.rand.IntN(len(members))]
	if to.Role.IsNonVoting() || w.rand.IntN(3) == 0 {
		to.ID = 0
	}
	t := task{name: "transfer", until: w.now + 5*time.Second}
	t.change = func(n *node.Node, deadline time.Time) *node.PendingChange {
		return n.Driver().BeginChange(membership.Transfer, to.ID, deadline)
	}
	o.addTasks(t)
}

// wipe replaces a machine's disk with an empty one. The cluster rejects the restarted node, so the
// operator removes it and joins it again, under the same or another ID. The cluster must be healthy
// first: as in any system, a write held only by this node and a failed one would be lost.
func (o *operator) wipe(r *replica) {
	w := o.w
	if !o.isIdle() || w.countVoters() < 3 || !w.canLoseDisk(r) || w.bucket.hasCorruptObject() {
		return
	}
	w.countFault(Wipe)
	w.traceFault("the disk of node %d is wiped", r.id)
	r.stop()
	r.disk.wipe()
	r.hasBitRot, r.wiped = false, true
	if r.join != nil { // a node that starts on an empty directory generates a new instance
		info := *r.join
		info.Instance = 0
		r.join = &info
	}
	w.schedule(w.drawDowntime(), evStart, r, 0)
	id := r.id
	o.planRemoval(id)
	if w.rand.IntN(2) == 0 {
		id = o.freshID()
	}
	o.addMember(id, false)
}

// isFullyReplicated reports whether all members have r's last entry on disk. r's acknowledgement
// may have committed an entry that no node has applied yet.
func (w *World) isFullyReplicated(r *replica) bool {
	last := r.node.Driver().Probe().Last
	term, err := r.node.Driver().LogReader().Term(last)
	for _, m := range w.members().Members {
		if err != nil {
			return false
		}
		var its uint64
		its, err = w.replica(m.ID).node.Driver().LogReader().Term(last)
		if its != term {
			return false
		}
	}
	return err == nil
}

// canLoseDisk reports whether it is safe for a machine, given as gone, to lose its disk. Every
// member must be running, be caught up and know that machine's instance. No membership change may
// be in progress, because during a change that one machine may be half of the old voters.
func (w *World) canLoseDisk(gone *replica) bool {
	members := w.members()
	if members.Joint() {
		return false
	}
	most := uint64(len(w.raft.applied))
	for _, m := range members.Members {
		r := w.replica(m.ID)
		if r == nil || r.node == nil || r.hasBitRot || r.disk.bad.active || r.wiped || r.rolledBack {
			return false
		}
		p := r.node.Driver().Probe()
		known, ok := p.Members.Get(gone.id)
		if p.Applied < most || !p.Members.Equal(members) || !ok || known.Instance != gone.node.Instance() || m.Role.IsNonVoting() {
			return false
		}
	}
	return true
}
