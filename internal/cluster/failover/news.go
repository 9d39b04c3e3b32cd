package failover

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// The pauses between two calls to one node. Calls overlap: one that began while the line was down may wait for a second after it is back.
const (
	urgentPause = 50 * time.Millisecond // which is each tick
	usualPause  = time.Second
	idlePause   = time.Minute // a fenced directory may be put back from a copy
)

// contactKey names a node, and the cluster of the fail-over that it is told of; none for a member that is asked.
type contactKey struct {
	node  identity.Member
	about string
}

// contact is what came of the calls to a node. Times are those at which a call began.
type contact struct {
	called, ended, granted time.Time
	knows                  bool // it is fenced, or has left the former cluster
}

// call sends a message. done runs under the lock, with nil for no reply.
func (a *Agent) call(to identity.Member, m message, done func(*message)) {
	id := &a.host.Identity
	m.Ledger, m.Cluster = id.LedgerID(), id.ClusterID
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
		a.learn(reply.Failover)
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

// spread makes the calls that are due, by which fail-overs get known.
func (a *Agent) spread(st *raft.Status) {
	id, now := a.id.Load(), a.host.Now()
	for key, c := range a.contacts {
		if now.Sub(c.called) > 2*idlePause {
			delete(a.contacts, key)
		}
	}
	if f := id.Fenced; f != nil {
		for _, m := range a.members.without(f.Members) {
			a.tell(m.Member, f, usualPause)
		}
		return
	}
	for _, f := range known(id) {
		for _, m := range f.Lost {
			if back, ok := st.Members.Get(m.NodeID); ok && back.RaftAddr == m.RaftAddr && !a.Passive() {
				continue
			}
			a.tell(m.Member, f, pauseIf(m.Voter && (st.Role == raft.Leader || st.Leader == 0)))
		}
	}
	if f := id.Failover; f != nil && st.Leader == 0 {
		for _, m := range f.Members {
			a.tell(m.Member, f, pauseIf(f.Head == id.NodeID))
		}
	}
	a.askAround(st)
}

func pauseIf(urgent bool) time.Duration {
	if urgent {
		return urgentPause
	}
	return usualPause
}

// due returns a contact if it is to be called now, and notes the call; else nil.
func (a *Agent) due(key contactKey, pause time.Duration) *contact {
	c, now := a.contacts[key], a.host.Now()
	if c == nil {
		c = new(contact)
		a.contacts[key] = c
	}
	if c.knows {
		pause = idlePause
	}
	if key.node.NodeID == a.host.Identity.NodeID || now.Sub(c.called) < pause {
		return nil
	}
	c.called = now
	return c
}

func (a *Agent) tell(to identity.Member, f *identity.Failover, pause time.Duration) {
	c := a.due(contactKey{to, f.Cluster}, pause)
	if c == nil {
		return
	}
	a.call(to, message{Step: stepNews, Failover: f}, func(reply *message) {
		if reply == nil {
			return
		}
		if reply.Fenced && !c.knows {
			a.host.Logger.Info("a member of the former cluster knows that it is fenced", "node", to.NodeID)
		}
		c.knows = reply.Fenced || reply.Cluster != f.Former
	})
}

// askAround asks the members that would know of a fail-over, where there is a reason: this node has just woken, has no leader, leads and
// does not hear them, or needs a lease. A cluster that is well makes no calls but for leases.
func (a *Agent) askAround(st *raft.Status) {
	now, leads := a.host.Now(), st.Role == raft.Leader
	a.gate.tick(now, leads)
	silent := map[uint64]bool{}
	for _, p := range st.Peers {
		silent[p.ID] = !p.Active
	}
	for _, m := range a.members {
		key, ask, pause := contactKey{node: m.Member}, message{Step: stepNews, Failover: a.Failover()}, usualPause
		switch c := a.contacts[key]; {
		case !a.gate.asked.Load() && (c == nil || c.called.Before(a.gate.woken)):
			pause = 0
		case leads && a.opts.FenceAfter > 0 && a.members.electorate().has(m.NodeID):
			pause = min(a.opts.FenceAfter/4, usualPause, now.Sub(a.gate.elected))
		case st.Leader != 0 && !silent[m.NodeID]:
			continue
		}
		if leads {
			ask.Lease = a.opts.FenceAfter
		}
		if c := a.due(key, pause); c != nil {
			a.call(m.Member, ask, func(reply *message) {
				if now.After(c.ended) {
					c.ended = now
				}
				if reply != nil && reply.Granted && ask.Lease > 0 && now.After(c.granted) {
					c.granted = now
				}
				a.updateGate()
			})
		}
	}
	a.updateGate()
}
