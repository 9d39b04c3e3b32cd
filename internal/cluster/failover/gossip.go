package failover

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// Intervals between calls to one node. Calls overlap, because a call that started while the link
// was down may stall for a second after the link recovers.
const (
	urgentPause = 50 * time.Millisecond // every tick
	usualPause  = time.Second
	// An absent member may restart with an empty directory, and then listens for only 600 ms before
	// it bootstraps another ledger.
	absentPause = 400 * time.Millisecond
	idlePause   = time.Minute // a fenced directory may be restored from an old copy
)

// contactKey identifies a node and the topic of the calls to it. To announce a failover, about is
// the ID of the cluster that the failover created. For pollMembers, about is empty. Other calls use
// their own labels.
type contactKey struct {
	node  identity.Member
	about string
}

// contact records the results of calls to a node. Times are call start times.
type contact struct {
	called, ended, granted time.Time
	knows                  bool     // the node is fenced or has left the former cluster
	standing               standing // only for the announcement of a recovery
}

// queueCall queues a message. done runs under the lock, with nil if there was no reply.
func (a *Agent) queueCall(to identity.Member, m message, done func(*message)) {
	id := &a.host.Identity
	m.Ledger, m.Cluster = id.LedgerID(), id.ClusterID
	m.From, m.Entries = &identity.Member{NodeID: id.NodeID, HTTPAddr: a.host.HTTPAddr}, a.host.Ledger.NextSeq()
	m.VoidRecoveries = a.id.Load().VoidRecoveries
	payload := m.encode()
	take := func(b []byte) {
		reply, err := parseMessage(b)
		a.mu.Lock()
		defer a.unlock()
		if err != nil || reply.Ledger != m.Ledger {
			a.metrics.calls.WithLabelValues("unanswered").Inc()
			done(nil)
			return
		}
		a.metrics.calls.WithLabelValues("answered").Inc()
		a.handleFailover(reply.Failover, reply.Cluster)
		a.handleRecoveryNews(reply)
		done(reply)
	}
	a.outbox = append(a.outbox, func() {
		if to.NodeID == id.NodeID {
			take(a.Serve(payload))
		} else {
			a.host.Call(to.NodeID, id.Recovered.Moved(raft.Member{ID: to.NodeID, RaftAddr: to.RaftAddr}).RaftAddr, payload, take)
		}
	})
}

// forgetIdleContacts drops the records of nodes that are no longer called.
func (a *Agent) forgetIdleContacts() {
	now := a.host.Now()
	for key, c := range a.contacts {
		if now.Sub(c.called) > 2*idlePause {
			delete(a.contacts, key)
		}
	}
}

// gossipFailovers makes the periodic calls that spread knowledge of failovers.
func (a *Agent) gossipFailovers(st *raft.Status) {
	id := a.id.Load()
	if f := id.Fenced; f != nil {
		// A fenced member no longer serves, so it needs no lease. It passes the fence on, because
		// its peers may be unable to reach the new cluster.
		a.spreadFence(f, st)
		a.announceAddress(f)
		a.pollAdmins(f)
		return
	}

	// A lost member keeps serving the former cluster until it learns of the failover. Lost voters
	// can still acknowledge writes, so they are the most urgent. A member that was added back at
	// its old address is left to confirmReturns.
	for _, f := range knownFailovers(id) {
		for _, m := range f.Lost {
			back, isBack := st.Members.Get(m.NodeID)
			if isBack && back.RaftAddr == m.RaftAddr && !a.Passive() {
				continue
			}
			p := paceIf(m.Voter && (st.Role == raft.Leader || st.Leader == 0))
			if !isBack && !id.HasReturned(f, m.NodeID) {
				// The member may restart empty, and must then not bootstrap another ledger.
				p = pace{min(p.unaware, absentPause), absentPause}
			}
			a.announceFailover(m.Member, f, p)
		}
	}

	// The new cluster may lack a leader because some survivors have not switched to it yet.
	if f := id.Failover; f != nil && st.Leader == 0 {
		for _, m := range f.Members {
			a.announceFailover(m.Member, f, paceIf(f.Head == id.NodeID))
		}
	}

	if f := id.Failover; f != nil && st.Role == raft.Leader {
		// A member that joined after the failover must learn of it too. It may lead later, and must
		// then wait for the lost members.
		for _, m := range a.members {
			if _, wasMember := f.Instances[m.NodeID]; !wasMember || !st.Members.HasInstance(m.NodeID, f.Instances[m.NodeID]) {
				a.announceFailover(m.Member, f, paceIf(false))
			}
		}
	}

	a.confirmReturns(st)
	a.pollMembers(st)
}

// spreadFence tells the other members of the former cluster what has fenced this one.
func (a *Agent) spreadFence(f *identity.Failover, st *raft.Status) {
	if f.IsRecovery {
		a.spreadRecovery(f, st)
		return
	}
	to := a.members.without(f.Members)
	if f.IsReversal() { // the real cluster must know that it can take the archive back
		to = slices.Concat(a.members, memberList(f.Members))
	}
	for _, m := range to {
		a.announceFailover(m.Member, f, paceIf(false))
	}
}

// A pace is the interval between announcements of a failover to a node, before and after the node
// knows of it.
type pace struct{ unaware, aware time.Duration }

func paceIf(urgent bool) pace {
	if urgent {
		return pace{urgentPause, idlePause}
	}
	return pace{usualPause, idlePause}
}

// contactIfDue returns the contact and records a call if one should be made now. Otherwise it
// returns nil.
func (a *Agent) contactIfDue(key contactKey, pause time.Duration) *contact {
	c, now := a.contacts[key], a.host.Now()
	if c == nil {
		c = new(contact)
		a.contacts[key] = c
	}
	if key.node.NodeID == a.host.Identity.NodeID || now.Sub(c.called) < pause {
		return nil
	}
	c.called = now
	return c
}

func (a *Agent) announceFailover(to identity.Member, f *identity.Failover, p pace) {
	key, pause := contactKey{to, f.Cluster}, p.unaware
	if c := a.contacts[key]; c != nil && c.knows {
		pause = p.aware
	}
	c := a.contactIfDue(key, pause)
	if c == nil {
		return
	}
	news := message{Step: stepNews, Failover: f}
	if id := a.id.Load(); f == id.Failover && a.members.has(to.NodeID) && !a.Passive() {
		news.Earlier, news.Returned = id.EarlierFailovers, id.Returned
	}
	a.queueCall(to, news, func(reply *message) {
		if reply == nil {
			return
		}
		if reply.Fenced && !c.knows {
			a.host.Logger.Info("member of the former cluster acknowledged that it is fenced", "node", to.NodeID)
		}
		c.knows = reply.Fenced || reply.Cluster != f.Former
	})
}

// pollMembers queries the members that would know of a failover. It does so in four cases: this
// node has just woken, it has no leader, it leads but has lost contact with those members, or it
// needs a lease. A healthy cluster makes calls only for leases.
func (a *Agent) pollMembers(st *raft.Status) {
	now, leads := a.host.Now(), st.Role == raft.Leader
	a.gate.tick(now, leads)

	// A declaration tells the members which electorates the leader may use. It protects leases, and
	// without FenceAfter there are none.
	if a.opts.FenceAfter > 0 {
		a.declare(st, nil)
	}

	declared := a.declared.latest
	silent := map[uint64]bool{}
	for _, p := range st.Peers {
		silent[p.ID] = !p.Active
	}

	for _, m := range a.members {
		key, ask, pause := contactKey{node: m.Member}, message{Step: stepNews, Failover: a.Failover()}, usualPause
		switch c := a.contacts[key]; {
		case !a.gate.asked.Load() && (c == nil || c.called.Before(a.gate.woken)):
			// The ledger may have failed over while this process was stopped or paused.
			pause = 0
		case leads && a.opts.FenceAfter > 0 && a.members.electorate().has(m.NodeID):
			// Renew the lease well before it expires. A new leader or a new declaration makes a
			// call due immediately.
			pause = min(a.opts.FenceAfter/4, usualPause, now.Sub(a.gate.elected), now.Sub(a.declared.at))
		case st.Leader != 0 && !silent[m.NodeID]:
			// There is a leader, and no sign that this member has left it for a failover.
			continue
		}

		// Only a leader needs a lease.
		if leads {
			ask.Lease = a.opts.FenceAfter
			ask.Electorates = declared
		}

		if c := a.contactIfDue(key, pause); c != nil {
			a.queueCall(m.Member, ask, func(reply *message) {
				// A call without a reply ends too, so that an unreachable member does not prolong
				// the check after waking. Calls overlap, and a late reply must not move a time
				// backward.
				if now.After(c.ended) {
					c.ended = now
				}
				// The lease counts from before the call, so it ends here no later than at the
				// grantor.
				if reply != nil && reply.Granted && ask.Lease > 0 && now.After(c.granted) {
					c.granted = now
				}
				if reply != nil && reply.Recorded {
					a.declared.noteRecorded(m.NodeID, declared)
				}
				a.updateGate()
			})
		}
	}
	a.updateGate()
}
