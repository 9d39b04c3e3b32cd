package node

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
)

// readyDispatcher distributes the core's output. It runs on the raft loop and has no state of its
// own.
type readyDispatcher struct {
	opts            *Options
	status          *atomic.Pointer[raft.Status]
	applyQueue      *applyQueue
	copier          *catchup.Copier
	tier            *tier.Daemon
	signer          *signer.Daemon
	regions         *regions.Monitor
	lifecycle       *lifecycle
	net             *peerNetwork
	raft            *raftState
	clock           *clusterClock
	disk            *diskMonitor
	memberDisks     *memberDisks
	forwardReceiver *forwardReceiver
	reads           *readIndexer
	maintenance     *maintenanceProposer
	roots           *rootAgreement
	introducer      *introducer
	writer          *logWriter
	applier         *applier
	auth            *authState
	publisher       *statusPublisher
	gate            *appendGate
}

// dispatchReady passes each Ready to the network, the log writer and the apply loop. It reports
// whether there was a Ready.
func (d *readyDispatcher) dispatchReady() (dispatched bool, err error) {
	for d.raft.core.HasReady() {
		dispatched = true
		rd, err := d.raft.core.Ready()
		if err != nil {
			return dispatched, err
		}

		if rd.SoftState != nil {
			d.handleRoleChange(*rd.SoftState)
		}

		// Publishing passes a new member's address to the network, before the messages below are
		// sent. It also opens the gate as soon as the floor is committed.
		if slices.ContainsFunc(rd.Entries, isMembersEntry) || slices.ContainsFunc(rd.Committed, isMembersEntry) {
			d.publisher.publish()
		}
		d.handleSnapshot(&rd)

		// These messages promise nothing about this disk. The log writer sends those of AfterSync
		// once their state is durable.
		for _, m := range rd.Messages {
			d.net.Send(m)
		}

		// A Ready with only AfterSync messages is queued too, because those messages may depend on
		// earlier writes that are not durable yet.
		if rd.HardState != nil || len(rd.Entries) > 0 || len(rd.AfterSync) > 0 || rd.Install != nil {
			d.disk.unpersistedBytes.Add(commandBytes(rd.Entries))
			d.writer.push(rd)
			d.writer.wake()
		}

		if rd.Install != nil || len(rd.Committed) > 0 {
			d.applyQueue.push(applyBatch{rd.Install, rd.Committed})
			d.applier.wake()
		}

		// The monitor notes when each entry was committed. Entries that are replayed at startup
		// were committed earlier, and must be left out.
		if len(rd.Committed) > 0 && d.lifecycle.caughtUp.Load() && d.status.Load().Members.HasRegions() {
			d.regions.Committed(rd.Committed, time.Duration(d.clock.now()))
		}

		for _, s := range rd.ReadStates {
			d.reads.handleReadState(s)
		}
	}

	// Every proposed command has been in a Ready, and now counts in unpersistedBytes instead.
	d.disk.proposedBytes.Store(0)
	return dispatched, nil
}

func isMembersEntry(e raft.Entry) bool { return e.Kind == raft.EntryMembers }

// handleSnapshot updates the copier from the snapshot fields of rd. The apply loop and the log
// writer receive rd.Install separately.
func (d *readyDispatcher) handleSnapshot(rd *raft.Ready) {
	if rd.Install != nil {
		d.copier.Claim()
	}
	if rd.Withdrawn {
		d.copier.Withdraw()
	}
	if o := rd.Offer; o != nil {
		g := catchup.Goal{From: o.From, Index: o.Snapshot.Index, Relayed: o.Relayed}
		members := o.Snapshot.Members.Members
		d.publisher.publish() // the fetcher uses the status to find nearby peers
		if st := d.status.Load(); len(st.Announced) > 0 {
			members = st.Announced
		}
		for _, m := range members {
			if m.ID != d.opts.NodeID {
				g.Peers = append(g.Peers, m.ID)
			}
		}
		if !slices.Contains(g.Peers, o.From) {
			g.Peers = append(g.Peers, o.From)
		}
		d.copier.SetGoal(g)
	}
}

// handleRoleChange reacts to a change of role, leader or term.
func (d *readyDispatcher) handleRoleChange(soft raft.SoftState) {
	d.raft.soft = soft
	if soft.Leader != 0 {
		d.raft.leaderSeenAt = d.raft.ticks
		d.auth.recordNewLeader()
	}
	if soft.Role == raft.Leader {
		d.forwardReceiver.beginTerm(soft.Term)
		d.gate.reset()
	} else {
		d.maintenance.forgetInFlight()
	}
	d.introducer.reset() // the new leader may not know this node
	d.roots.reset(soft)
	d.memberDisks.reset()
	d.publisher.publish()
	d.tier.Wake()
	d.signer.Wake()
	d.introducer.introduce()
	d.opts.Logger.Info("raft role", "role", soft.Role.String(), "leader", soft.Leader, "term", soft.Term)
}

// statusPublisher publishes the core's status. It runs on the raft loop and has no state of its
// own.
type statusPublisher struct {
	opts     *Options
	status   *atomic.Pointer[raft.Status]
	waiters  *waiters
	raft     *raftState
	identity *datadir.Dir
	health   *health
	queue    *proposalQueue
	peers    *peerTracker
	level    *committedLevel
}

// publish makes the core's status visible to other goroutines. It also reacts if the status shows
// that this node was replaced or removed.
func (p *statusPublisher) publish() {
	st := p.raft.core.Status()
	p.status.Store(&st)
	if st.Commit >= st.MembersIndex {
		p.level.advance(st.Members.Level)
	}
	p.health.updateLocalReads()
	p.peers.updatePeers(&st)
	// An initial member has held its ID from the start. A member that joined later may still be
	// replaying configurations in which another node had its ID.
	if m, ok := st.Members.Get(p.opts.NodeID); ok && m.Instance != 0 && m.Instance != p.identity.Instance() &&
		len(p.identity.Record.Founding) > 0 && !m.Role.IsNonVoting() {
		p.health.setRejected(wipedReason(p.opts.NodeID))
	}
	if st.Removed && !p.health.removed.Swap(true) {
		p.opts.Logger.Warn("this node was removed from the cluster; it no longer serves requests, and its data can be deleted")
		// A removed node never learns the outcome of its uncommitted entries.
		p.queue.returnForwarded()
		p.queue.rejectAll(&nodeapi.Unavailable{Reason: nodeapi.NotReady,
			Detail: "this node was removed from the cluster; the write was not proposed"})
		p.waiters.rejectAfter(st.Commit, &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: "this node was removed from the cluster before the write was confirmed"})
	}
}
