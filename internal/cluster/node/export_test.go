package node

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/wal"
)

// The tests that step a cluster are in package node_test, because nodetest imports this package.
// This file exports the private names that only they need. What nodetest or another package's
// tests need is a method of Driver.

const (
	CommitHintBytes    = commitHintBytes
	CommitHintName     = commitHintName
	DedupWindowSize    = dedupWindowSize
	LocalApplyTimeouts = localApplyTimeouts
	MaxBatchProposals  = maxBatchProposals
	MaxFullDiskPause   = maxFullDiskPause
	MaxUndecidedBytes  = maxUndecidedBytes
	MinFreeBytes       = minFreeBytes
	NoLeaderTimeouts   = noLeaderTimeouts

	RequestChange           = requestChange
	RequestClock            = requestClock
	RequestCloseTime        = requestCloseTime
	RequestForward          = requestForward
	RequestForwardResponses = requestForwardResponses
	RequestRejection        = requestRejection
	RequestRollback         = requestRollback
	RequestRoots            = requestRoots
)

type (
	ConfChange  = confChange
	Proposal    = proposal
	RequestKind = requestKind
)

var (
	DecodeCommitHint = decodeCommitHint
	EncodeCommitHint = encodeCommitHint
	IsDiverged       = isDiverged
	MemberIDs        = memberIDs
	NewChange        = newChange
)

// Helpers that the internal and the external tests share.

type FakeCold = fakeCold

var (
	CheckedPut   = checkedPut
	Define       = define
	ErrStoreDown = errStoreDown
	IfSeq        = ifSeq
	NewTestKey   = testKey
	SmallOptions = testOptions
)

// SupportLevel makes a node claim a higher feature level, as the next release would.
func SupportLevel(o *Options, level uint16) { o.level = level }

// Components.

func (n *Node) Core() *raft.Core       { return n.raft.core }
func (n *Node) Identity() *datadir.Dir { return n.identity }
func (n *Node) Log() *wal.Log          { return n.log }
func (n *Node) Signer() *signer.Daemon { return n.signer }
func (n *Node) HasMetrics() bool       { return n.metrics != nil }

// The state of the raft loop and the apply loop.

func (n *Node) AppliedIndex() uint64        { return n.applied.index.Load() }
func (n *Node) CurrentPeers() []raft.Member { return n.peers.current }
func (n *Node) HasForwardBuffer() bool      { return n.loop.forwarder.buffer != nil }
func (n *Node) IsHoldingCompactions() bool  { return n.loop.maintenance.hold.active }
func (n *Node) QueuedWrites() int64         { return n.queue.count.Load() }
func (n *Node) RaftStatus() *raft.Status    { return n.status.Load() }
func (n *Node) RowMemory() int64            { return n.waiters.rowMemory.Load() }
func (n *Node) SoftState() raft.SoftState   { return n.raft.soft }
func (n *Node) Ticks() uint64               { return n.raft.ticks }

// The state of the log and the disk.

func (n *Node) AwaitedBytes() int64      { return n.disk.awaitedBytes() }
func (n *Node) CompactedIndex() uint64   { return n.cleaner.compacted.Load() }
func (n *Node) FreeBytes() int64         { return n.space.free.Load() }
func (n *Node) IsAwaitingInstall() bool  { return n.writer.isAwaitingInstall() }
func (n *Node) IsLogFull() bool          { return n.disk.logFull.Load() }
func (n *Node) IsLogWriterBlocked() bool { return n.writer.blocked }
func (n *Node) IsSyncStalled() bool      { return n.syncs.speed().isStalled }
func (n *Node) ReserveBytes() int64      { return n.space.reserve.Load() }
func (n *Node) SpareBytes() uint64       { return n.space.spareBytes() }

// The state of a rebuild.

func (n *Node) IsRebuilding() bool            { return n.rebuilding.Load() }
func (n *Node) IsStateCorrupt(err error) bool { return n.rebuilder.isStateCorrupt(err) }
func (n *Node) MinRebuildIndex() uint64       { return n.rebuilder.minIndex.Load() }

// InboxFrames returns the number and the total size of the frames in the inbox.
func (n *Node) InboxFrames() (count int, bytes int64) {
	return len(n.inbox.batch.frames), n.inbox.frameBytes
}

// HandleRequest handles a peer's request immediately, bypassing the inbox.
func (n *Node) HandleRequest(from uint64, payload []byte) error {
	return n.loop.router.handleRequest(from, payload)
}

// ProposeMaintenance proposes a maintenance command as if the ledger had asked for it.
func (n *Node) ProposeMaintenance(cmd ledger.MaintenanceCommand) error {
	return n.loop.proposer.propose([]*proposal{{data: cmd.Data, maintenanceKey: &cmd.Key}})
}

// BeginChain queues cmds as one chain, and does not wait for their outcomes.
func (n *Node) BeginChain(ctx context.Context, cmds []*ledger.Command) ([]*Proposal, error) {
	var a writeAttempt
	err := n.submitter.propose(ctx, &a, cmds, true, n.submitter.awaitAdmission)
	return a.proposals, cmp.Or(err, a.failure)
}

// IsDone reports whether Outcome would return without blocking.
func (p *proposal) IsDone() bool { return len(p.done) > 0 }

// Outcome waits for the proposal's outcome. It may be called only once.
func (p *proposal) Outcome() (ledger.Result, error) {
	o := <-p.done
	return o.result, o.err
}

// ForwardedBatchSizes returns the number of writes in each forwarded batch that is in flight.
func (n *Node) ForwardedBatchSizes() (sizes []int) {
	for _, sent := range n.loop.forwarder.inFlight {
		sizes = append(sizes, len(sent.batch))
	}
	return sizes
}

// EncodeForwardBatch returns the request with which a follower would forward cmds to n.
func (n *Node) EncodeForwardBatch(ctx context.Context, id uint64, cmds []*ledger.Command) ([]byte, error) {
	f := forwardBatch{term: n.raft.soft.Term, incarnation: 1, id: id}
	for _, cmd := range cmds {
		p, err := n.submitter.encode(ctx, cmd, nil)
		if err != nil {
			return nil, err
		}
		f.commands = append(f.commands, forwardCommand{data: p.data})
	}
	return f.append(nil), nil
}

// FalsifyRoots returns a root report in which every root of the given report is wrong.
func FalsifyRoots(request []byte) []byte {
	r, err := parseRootReport(slices.Clone(request))
	if err != nil {
		panic(err)
	}
	for i := range r.segments {
		r.segments[i].Root[0] ^= 1
	}
	for i := range r.checks {
		r.checks[i].Root[0] ^= 1
	}
	return r.encode()
}

// Membership changes.

// ReceivedChange returns a change as the leader holds it after a peer's request.
func ReceivedChange(change membership.Change, from uint64) *ConfChange {
	return &confChange{Change: change, from: from}
}

func (n *Node) AddChange(c *ConfChange)               { n.loop.confChanger.addChange(c) }
func (n *Node) FinishChange(c *ConfChange, err error) { n.loop.confChanger.finishChange(c, err) }

func (n *Node) BeginConfChange(c *ConfChange, deadline time.Time) *PendingChange {
	return n.changeSubmitter.begin(c, deadline)
}

// AssignedID returns the ID that a completed join gave to its node.
func (p *PendingChange) AssignedID() uint64 { return p.change.IDIn(p.change.members) }

// Instance returns the instance of the node that joins.
func (p *PendingChange) Instance() uint64 { return p.change.Instance }
