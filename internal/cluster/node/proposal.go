package node

import (
	"sync/atomic"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// The states of a proposal. They determine whether its caller can still withdraw it.
const (
	proposalQueued    int32 = iota // waiting to be proposed; the caller may withdraw it
	proposalClaimed                // in the log, or about to be
	proposalWithdrawn              // the caller gave up before it was proposed
)

// A proposal is a command on its way into the log. The caller owns it until it enters the inbox.
// The raft loop then owns it until its entry is applied or replaced, when it passes to the apply
// loop. The caller keeps using only state and done.
type proposal struct {
	data           []byte
	rows           command.Rows           // of the index rows in data
	maintenanceKey *ledger.MaintenanceKey // set for a maintenance command, which has no waiter
	state          atomic.Int32
	remote         *forwardOrigin // set if another node awaits the outcome; done is then nil
	queuedAt       uint64         // the tick at which the raft loop received it
	chained        bool           // it is part of a chain (see Node.WriteAll)
	follows        bool           // it is part of a chain, and not the first
	isProven       bool           // see provenGrouper
	deadline       instant        // when the raft loop times it out; 0 means never
	resolved       atomic.Bool    // the goroutine that sets it may send to done, once
	done           chan outcome   // capacity 1; nil if there is no local waiter
}

// An outcome is the result of a proposal.
type outcome struct {
	result ledger.Result
	err    error // a *nodeapi.Unavailable, or errNotLeader for a forwarded proposal
}

func newProposal(data []byte) *proposal {
	return &proposal{data: data, rows: command.RowTotalsOf(data), done: make(chan outcome, 1)}
}

func (p *proposal) rowMemory() int64 { return ledger.RowMemory(&p.rows) }

// resolve delivers o to the proposal's waiter, if it has one. Only the first outcome takes effect.
func (p *proposal) resolve(o outcome) {
	if p.remote != nil {
		p.remote.resolve(o)
		return
	}
	if p.done != nil && p.resolved.CompareAndSwap(false, true) {
		p.done <- o
	}
}

func (p *proposal) isExpired(now instant) bool { return p.deadline != 0 && now > p.deadline }

// claim marks the pending proposals as claimed and returns them. It skips withdrawn proposals. If a
// caller gives up after this point, the outcome of its write is unknown.
func claim(pending []*proposal) []*proposal {
	batch := make([]*proposal, 0, len(pending))
	for _, p := range pending {
		if p.state.CompareAndSwap(proposalQueued, proposalClaimed) {
			batch = append(batch, p)
		}
	}
	return batch
}

// unclaim reverts claim for a batch that could not be proposed.
func unclaim(batch []*proposal) {
	for _, p := range batch {
		p.state.Store(proposalQueued)
	}
}

// firstChain returns the number, total size and row memory of the leading proposals that must stay
// together.
func firstChain(pending []*proposal) (count, size int, rows int64) {
	for count < min(len(pending), maxBatchProposals) && (count == 0 || pending[count].follows) {
		size += len(pending[count].data)
		rows += pending[count].rowMemory()
		count++
	}
	return count, size, rows
}

// chainSize is the total size of the commands of a chain (see [Node.WriteAll]). The caller has
// limited the size of their values, but not of their index rows.
type chainSize struct {
	bytes int
	rows  command.Rows
}

// add counts a write. It returns command.ErrTooManyRows once the chain has more rows than
// one command may have, or no longer fits in a batch.
func (s *chainSize) add(p *proposal) error {
	s.bytes += len(p.data)
	s.rows.Count += p.rows.Count
	s.rows.Bytes += p.rows.Bytes
	if s.bytes > maxBatchBytes || s.rows.ExceedsOrdinaryLimits() {
		return command.ErrTooManyRows
	}
	return nil
}

// brokenChain returns the outcome of a chained write that the leader did not accept.
func brokenChain() outcome {
	return outcome{err: &nodeapi.Unavailable{Reason: nodeapi.NoLeader,
		Detail: "the leader has changed; the write was not applied"}}
}
