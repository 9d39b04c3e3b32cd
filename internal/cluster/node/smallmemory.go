package node

import (
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
)

// The leader decides when memtables are sealed, and slows writes down for its own flusher alone. A member with less memory
// (ledger.Options.MemtableBytes) asks for seals as an operator does, and leaves entries in its log until its flusher has made room.

const (
	// flushRetry is how often an apply loop that waits for the flusher looks again.
	flushRetry = 10 * time.Millisecond
	// sealRetry is how long a member waits for a seal before it asks anew.
	sealRetry = 2 * time.Second
)

var errOverfull = fmt.Errorf("%w: the memtables are full", ErrBlocked)

// askForSeal has the leader seal a memtable that is too large for this member. For the apply loop.
func (n *Node) askForSeal() {
	a := &n.applier
	if a.seal != nil && len(a.seal.done) == 0 || !n.ledger.OverdueSeal() || n.status.Load().Role == raft.Leader {
		return
	}
	p := newProposal(ledger.SealNow())
	p.deadline = n.deadlineOf(n.opts.Now().Add(sealRetry))
	if n.begin(p) == nil {
		a.seal = p
	}
}
