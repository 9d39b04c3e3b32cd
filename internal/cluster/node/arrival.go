package node

import "github.com/scribe-ledger/scribe/ledger/nodeapi"

// A follower tells its client of a write that the leader has confirmed once it has applied the write itself. So whoever writes at a
// node can read it there, and a node that loses all others in that moment does not deny what it has answered with.

// arrivalPatience is for how many election timeouts a confirmed write may be on its way here. A node that lags behind more than that
// answers all the same while it hears of a leader: the others have the write.
const arrivalPatience = 3

// arrival is a confirmed write that this node has not applied yet.
type arrival struct {
	p     *proposal
	done  outcome
	since uint64 // the tick in which it was confirmed, or in which there was no leader last
	over  bool   // it waits no more
}

// arrived says whether this node has applied what an outcome tells of. One with a fault may get no more
// entries, as one that was removed from the cluster; but it serves no reads either, and so denies nothing.
func (n *Node) arrived(o outcome) bool {
	r := &o.result.Receipt
	return o.err != nil || o.result.Err != nil || r.FirstSeq+r.Count <= n.ledger.NextSeq() || n.fault() != ""
}

// confirm answers a write that a leader has told the outcome of, now or once it has arrived.
func (n *Node) confirm(p *proposal, o outcome) {
	if n.arrived(o) {
		n.dequeue(p)
		p.resolve(o)
		return
	}
	n.forwards.arrivals = append(n.forwards.arrivals, arrival{p: p, done: o, since: n.ticks})
}

// answerArrivals answers the writes that have arrived.
func (n *Node) answerArrivals() {
	all := n.forwards.arrivals
	kept := all[:0]
	for _, a := range all {
		if a.over || n.arrived(a.done) {
			n.dequeue(a.p)
			a.p.resolve(a.done)
		} else {
			kept = append(kept, a)
		}
	}
	clear(all[len(kept):])
	n.forwards.arrivals = kept
}

// expireArrivals answers the writes that do not arrive. Without a leader it is not known whether anybody still has them.
func (n *Node) expireArrivals(now instant) {
	led := n.core.SoftState().Leader != 0
	for i := range n.forwards.arrivals {
		a := &n.forwards.arrivals[i]
		switch {
		case led && n.ticks-a.since > uint64(arrivalPatience*n.opts.ElectionTicks):
			a.over = true
		case a.p.expired(now):
			a.over = true
			a.done = outcome{err: &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
				Detail: "the leader confirmed the write, and was gone before it arrived at this node"}}
		case !led:
			a.since = n.ticks
		}
	}
	n.answerArrivals()
}
