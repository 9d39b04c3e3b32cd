package node

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/signer"
)

// provenGrouper lets proven writes share a log sync with a signed checkpoint. It runs on the leader's
// raft loop. A write is proven if its response waits for a checkpoint that covers it.
//
// Such a write takes two commits: its own, and then that of the checkpoint. The signer works on one
// checkpoint at a time. A write that arrives meanwhile is too late for that checkpoint, and the next
// one starts only once that checkpoint is committed. Proposing the write immediately would cost every
// member a sync and several messages, and the response would come no earlier. The leader therefore
// holds the write, and proposes it together with the checkpoint:
//
//	first sync:  writes A
//	second sync: the checkpoint of A, writes B
//	third sync:  the checkpoint of B, writes C
//
// Nothing else is ever held, and any other command takes the held writes with it. The next tick also
// releases them, so a stalled signer delays a write by at most one heartbeat.
type provenGrouper struct {
	raft   *raftState
	signer *signer.Daemon

	group provenGroup
}

// A provenGroup describes the queued commands that the leader has proposed since its last checkpoint.
type provenGroup struct {
	lastIndex  uint64 // of the newest command; 0 if there is none
	proposedAt uint64 // the tick at which that command was proposed
	// isMixed indicates that some command was not a proven write. The signer may then be waiting for
	// more writes to share the checkpoint, which a held write would miss.
	isMixed bool
	// isRequested indicates that the signer was asked for the group's checkpoint.
	isRequested bool
}

// noteCheckpoint starts a new group, because the leader has proposed a checkpoint.
func (g *provenGrouper) noteCheckpoint() { g.group = provenGroup{} }

// noteProposed adds the batch at the end of the log to the group.
func (g *provenGrouper) noteProposed(batch []*proposal) {
	for _, p := range batch {
		g.signer.CountProposed(p.isProven)
	}
	if g.group.isMixed || !areAllProven(batch) {
		g.group.isMixed = true
		return
	}
	g.group = provenGroup{lastIndex: g.raft.core.Status().Last, proposedAt: g.raft.ticks}
}

// hold reports whether the pending proposals must wait for the group's checkpoint. If they must, it
// makes sure that this checkpoint is coming.
func (g *provenGrouper) hold(pending []*proposal) bool {
	mustWait := g.mustWait(pending)
	if mustWait {
		g.signer.CountHeld(len(pending))
	}
	return mustWait
}

func (g *provenGrouper) mustWait(pending []*proposal) bool {
	expectsCheckpoint := g.group.lastIndex != 0 && !g.group.isMixed && g.group.proposedAt == g.raft.ticks
	if !expectsCheckpoint || !areAllProven(pending) {
		return false
	}
	if g.raft.core.Status().Applied < g.group.lastIndex {
		return true
	}
	// The group's own callers may never ask: their writes can be rejected, and their node can fail.
	if !g.group.isRequested {
		g.group.isRequested = g.signer.SignSoon()
	}
	return g.group.isRequested
}

func areAllProven(proposals []*proposal) bool {
	return !slices.ContainsFunc(proposals, func(p *proposal) bool { return !p.isProven })
}
