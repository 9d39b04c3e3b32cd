package node

import (
	"math/rand/v2"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// openFailover makes this member's agent in fail-overs.
func (n *Node) openFailover() {
	o, draw := &n.opts, identity.SystemRand()
	if o.Seed != 0 {
		draw = rand.New(rand.NewPCG(o.NodeID, ^o.Seed))
	}
	if n.identity.Failover != nil {
		o.Signing.LastCheckpoint = "" // the former cluster may sign on under its origin
	}
	n.failover = failover.New(failover.Host{
		Identity: *n.identity, Now: o.Now, TimeOfDay: n.timeOfDay, Logger: o.Logger, Registerer: o.Registerer,
		NewCluster: func() raft.ClusterID { return identity.DrawCluster(draw) },
		Ledger:     n.ledger, Status: n.status.Load, Signing: n.SigningStatus, Ready: n.isReady,
		LogTerm: n.logTerm, Amend: n.amend, Fail: n.fail, Call: n.call,
	}, o.Failover)
}

func (n *Node) logTerm(index uint64) (uint64, error) { return n.core.DurableTerm(index) }

// call reaches a node of any cluster, by a network that has a way for it.
func (n *Node) call(to uint64, addr string, payload []byte, done func([]byte)) {
	switch net := n.net().(type) {
	case interface {
		Call(to uint64, addr string, payload []byte, done func([]byte))
	}:
		net.Call(to, addr, payload, func(reply []byte) { done(reply); wake(n.wake) })
	default:
		done(nil)
	}
}

// ReceiveCall answers what another node has sent by Call; nil for no reply.
func (n *Node) ReceiveCall(payload []byte) []byte {
	defer wake(n.wake)
	return n.failover.Serve(payload)
}

// BeginFailover plans, makes or finishes a fail-over. Each survivor then fails with failover.ErrReopen, and is to be opened again.
func (n *Node) BeginFailover(r failover.Request) *failover.Attempt { return n.failover.Begin(r) }

// halt takes the core out of its cluster while the member is promised to a fail-over, or fenced. For the raft loop.
func (n *Node) halt() {
	if n.withdrawn = n.failover.Halted(); !n.withdrawn {
		return
	}
	n.core.Withdraw()
	clear(n.mail.frames)
	n.mail.frames = n.mail.frames[:0]
	n.forwards.broken(idsOf(n.peers))
	n.refuseParked(&nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node takes no writes: " + n.failover.Fault()})
	n.waiters.drop(&nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "a fail-over began before the write was confirmed"})
}

func (n *Node) tickFailover() {
	if _, none := n.net().(noNetwork); (!none || n.withdrawn) && n.failover.Tick(n.withdrawn) {
		n.core.CommitAll()
	}
}

// fenced is the fail-over that has left this member behind, once its ledger has all that its log has.
func (n *Node) fenced(st *raft.Status) *nodeapi.Failover {
	if st.Leader != 0 || n.applier.applied.Load() < st.Last {
		return nil
	}
	return n.failover.Fenced()
}

// LogEnd returns the last entry and configuration in the log of a fenced member.
func (n *Node) LogEnd() (index, term uint64, members raft.Membership, err error) {
	st := n.status.Load()
	term, err = n.logTerm(st.Last)
	return st.Last, term, st.Members, err
}
