package node

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
)

// A Driver runs the steps of a node (steps.go), and starts operations without blocking. With
// Options.Manual, the caller uses it in place of the node's goroutines and blocking methods.
type Driver struct{ n *Node }

// Driver returns the node's driver.
func (n *Node) Driver() Driver { return Driver{n} }

// A Pending is a write or a read in flight, whose outcome the caller polls.
type Pending struct {
	write   *proposal    // nil for a read
	read    *readRequest // nil for a write
	done    bool
	receipt ledger.Receipt
	err     error
}

// Outcome reports whether the operation is done and, if so, returns what Write or Barrier would
// have returned.
func (p *Pending) Outcome() (receipt ledger.Receipt, err error, done bool) {
	switch {
	case p.done:
	case p.read != nil && len(p.read.done) > 0:
		p.done, p.err = true, <-p.read.done
	case p.write != nil && len(p.write.done) > 0:
		o := <-p.write.done
		p.done, p.err = true, o.err
		if o.err == nil {
			p.receipt, p.err = o.result.Receipt, o.result.Err
		}
	}
	return p.receipt, p.err, p.done
}

// Begin makes one attempt at a Write, and does not wait for its outcome. A zero deadline means no deadline.
func (d Driver) Begin(cmd *ledger.Command, deadline time.Time) *Pending {
	return d.BeginChain([]*ledger.Command{cmd}, deadline)[0]
}

// BeginChain is like Begin for the commands of a WriteAll. The node must have caught up.
func (d Driver) BeginChain(cmds []*ledger.Command, deadline time.Time) []*Pending {
	var a writeAttempt
	err := d.n.submitter.propose(context.Background(), &a, cmds, true, func(_ context.Context, chain ...*proposal) {
		for _, p := range chain {
			d.n.submitter.setDeadline(p, deadline)
		}
	})

	results := make([]ledger.Result, len(cmds))
	if err != nil {
		decideAbortedResults(err, results)
	} else {
		decideResults(proposalFacts{writes: a.plan.Writes, proposed: len(a.proposals), failure: a.failure}, results)
	}

	pending := make([]*Pending, len(cmds))
	for i, r := range results {
		pending[i] = &Pending{done: r.Err != nil, err: r.Err}
		if r.Err == nil {
			pending[i].write, a.proposals = a.proposals[0], a.proposals[1:]
		}
	}
	return pending
}

// BeginCommand queues an encoded command, such as a seal, and does not wait for its outcome. A zero
// deadline means no deadline.
func (d Driver) BeginCommand(data []byte, deadline time.Time) *Pending {
	return d.n.submitter.begin(newProposal(data), deadline)
}

// ProposeDirectly passes an encoded command to a leader's proposer, bypassing the queue as a
// maintenance command does. It may be called only in manual mode.
func (d Driver) ProposeDirectly(data []byte) error {
	return d.n.loop.proposer.propose([]*proposal{newProposal(data)})
}

// BeginTree proposes an in-memory tree that covers the applied entries, for manual mode.
func (d Driver) BeginTree(deadline time.Time) *Pending {
	return d.n.submitter.begin(newProposal(command.EncodeTree(d.n.ledger.NextSeq())), deadline)
}

// BeginBarrier is the non-blocking form of Barrier, for manual mode. A zero deadline means no
// deadline.
func (d Driver) BeginBarrier(deadline time.Time) *Pending { return d.n.reads.begin(deadline, nil) }

// BeginBarrierAt is like BeginBarrier for BarrierAt. It always has the leader close the time.
func (d Driver) BeginBarrierAt(micros int64, deadline time.Time) *Pending {
	r := newReadRequest()
	r.asOf = &readTime{micros: micros}
	return d.n.reads.beginRequest(r, deadline)
}

// BeginPersist fixes the group that the next PersistStep writes, and reports whether it needs a sync. A
// caller in manual mode models a slow disk by letting time pass between the two calls.
func (d Driver) BeginPersist() (needsSync bool) {
	return d.n.writer.takeGroup() && d.n.writer.current.needsSync()
}

// A PendingChange is a cluster change in flight, whose outcome the caller polls.
type PendingChange struct {
	change *confChange
	done   bool
	err    error
}

// Outcome reports whether the change is done and, if so, returns what the blocking call would have
// returned.
func (p *PendingChange) Outcome() (err error, done bool) {
	if !p.done {
		select {
		case p.err = <-p.change.done:
			p.done = true
		default:
		}
	}
	return p.err, p.done
}

// BeginJoin is the non-blocking form of Join, for manual mode. A zero deadline selects the default.
func (d Driver) BeginJoin(r nodeapi.JoinRequest, deadline time.Time) *PendingChange {
	return d.n.changeSubmitter.begin(newJoin(r), deadline)
}

// BeginChange is like BeginJoin for the other changes, such as Leave and Promote.
func (d Driver) BeginChange(op membership.Op, id uint64, deadline time.Time) *PendingChange {
	return d.n.changeSubmitter.begin(newChange(op, id), deadline)
}

// A Probe is the state that a caller in manual mode can inspect after each step, to check the
// invariants of a cluster.
type Probe struct {
	Term    uint64
	Role    raft.Role
	Leader  uint64
	Commit  uint64
	Applied uint64 // the ledger's applied index, which may be ahead of the core's
	Last    uint64
	Members raft.Membership
	// Transferee is the target of a leadership transfer in progress, or 0.
	Transferee uint64
	// Rebuilding indicates that the node is fetching its state from peers. No other field is set.
	Rebuilding bool
}

// Probe returns the state of the core. It may be called only in manual mode, because otherwise the
// raft loop owns the core.
func (d Driver) Probe() Probe {
	if d.n.raft.core == nil {
		return Probe{Rebuilding: true}
	}
	st := d.n.raft.core.Status()
	return Probe{Transferee: st.Transferee, Term: st.Term, Role: st.Role, Leader: st.Leader, Commit: st.Commit, Applied: d.n.applied.index.Load(),
		Last: st.Last, Members: st.Members}
}

// QuickProbe returns a cheap subset of Probe: the core's soft state and the ledger's applied index.
func (d Driver) QuickProbe() (soft raft.SoftState, applied uint64, rebuilding bool) {
	if d.n.raft.core == nil {
		return soft, 0, true
	}
	return d.n.raft.core.SoftState(), d.n.applied.index.Load(), false
}

// LogReader returns the on-disk log. It may be called only in manual mode.
func (d Driver) LogReader() raft.LogReader { return d.n.log }

// QueuedEntries returns the committed entries that wait for the apply loop.
func (d Driver) QueuedEntries() (entries []raft.Entry) {
	queue := &d.n.applyQueue
	queue.mu.Lock()
	defer queue.mu.Unlock()
	for _, b := range queue.batches {
		entries = append(entries, b.entries...)
	}
	return entries
}

// Options returns the options in effect, including their defaults. Only a caller in manual mode may
// modify them, between two steps.
func (d Driver) Options() *Options { return &d.n.opts }

// IsRemoved reports whether the node knows that it is no longer a member.
func (d Driver) IsRemoved() bool { return d.n.health.removed.Load() }

// IsDiskLow reports whether the node considers its disk full.
func (d Driver) IsDiskLow() bool { return d.n.space.low.Load() }

// DiskUsage returns the node's last measurement of its disk.
func (d Driver) DiskUsage() ledger.DiskUsage { return d.n.space.lastUsage() }

// BaseReserve returns the space that the node would keep free on a disk of the given size, without
// the space for flushing the memtables.
func (d Driver) BaseReserve(totalBytes uint64) int64 {
	return baseReserve(&d.n.opts, d.n.log, totalBytes)
}

// TierDaemon returns the node's tier daemon, or nil without Options.Tier.
func (d Driver) TierDaemon() *tier.Daemon { return d.n.tier }

// Scrubber returns the node's scrubber.
func (d Driver) Scrubber() *tier.Scrubber { return d.n.scrubber }

// Copier returns the daemon that fetches and serves the node's snapshots and segments.
func (d Driver) Copier() *catchup.Copier { return d.n.copier }
