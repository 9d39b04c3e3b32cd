package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tlog"
)

// openTier makes the daemon and the scrubber. The ledger, which reads through the daemon's store, is opened after them.
func (n *Node) openTier() {
	o := &n.opts
	n.host = &tier.Host{
		NodeID: o.NodeID, ClusterID: n.ClusterID(), LedgerID: n.LedgerID(),
		Now: o.Now, Logger: o.Logger, Registerer: o.Registerer, Manual: o.Manual, Heartbeat: o.Heartbeat,
		AnswerTimeout:    time.Duration(2*o.ElectionTicks) * o.Heartbeat,
		LeaderPatience:   time.Duration(noLeaderTimeouts*2*o.ElectionTicks) * o.Heartbeat,
		Ledger:           func() *ledger.Ledger { return n.ledger },
		TimeOfDay:        n.timeOfDay,
		Overdue:          n.overdue,
		Rebuilding:       n.restoring.Load,
		Status:           n.status.Load,
		AppliedIndex:     n.applier.applied.Load,
		AppliedTerm:      n.applier.term.Load,
		FreeBytes:        n.space.spare,
		NumberedNames:    func() bool { return n.status.Load().Members.Level >= levelSegmentNames },
		RestoredFrom:     n.restoredFrom,
		MayTakeOver:      n.inherits,
		FailedOver:       n.identity.Failover != nil,
		TailsOutstanding: func() bool { return n.failover.TailsOutstanding() },
		Checkpoint:       n.ArchiveCheckpoint,
		SignedTime:       func(size uint64) (string, error) { return n.signer.TimeForArchive(size) },
		WakeRaftLoop:     func() { wake(n.wake) },
		Send:             func(to uint64, payload []byte) bool { return n.net().SendRequest(to, payload) },
		Incarnation:      func() uint64 { return n.forwards.life },
		OtherMembers:     n.otherMembers,
		Repair:           func(segment, problem string) { n.copier.Repair(segment, problem) },
		Repairing:        func(segment string) bool { return n.copier.Repairing(segment) },
		SegmentDamaged:   n.segmentDamaged,
		Go:               n.goroutines.Go,
		Done:             n.ended,
		Failed:           n.Err,
		Fail:             n.fail,
	}
	scrub := tier.ScrubOptions{BytesPerSecond: o.ScrubBytesPerSecond, Interval: o.ScrubInterval, ObjectsInterval: o.ScrubObjectsInterval}
	if o.Tier != nil {
		n.tier = tier.New(n.host, *o.Tier, n.draw.Uint64(), n.draw.Uint64())
		scrub.Store = o.Tier.Store
	}
	scrub.Seed = source(o).Uint64()
	n.scrubber = tier.NewScrubber(n.host, n.tier, scrub)
}

// ArchiveCheckpoint returns the checkpoint of exactly the first size entries; unsigned when nobody signs in time.
func (n *Node) ArchiveCheckpoint(ctx context.Context, size uint64) (string, error) {
	return n.signer.ForArchive(ctx, size)
}

// restoredFrom says whether this ledger was restored from that very publication.
func (n *Node) restoredFrom(now *archive.Latest) bool {
	r := n.identity.Restored
	return r != nil && r.Version == now.Version && r.Manifest == now.ManifestSHA256
}

// inherits says whether this cluster may take over an archive as it is published: it was restored from that very publication,
// or its members were of the cluster that owns it.
func (n *Node) inherits(now *archive.Latest) bool {
	return n.restoredFrom(now) || slices.Contains(n.identity.Former(), now.Owner.Cluster)
}

// published reads size and root of what the ledger's archive has; the zero checkpoint for none.
func (n *Node) published(ctx context.Context) (c tlog.Checkpoint, err error) {
	if n.opts.Tier == nil {
		return c, nil
	}
	latest, err := archive.ReadLatest(ctx, n.opts.Tier.Store)
	if errors.Is(err, archive.ErrNothingPublished) || err == nil && latest.LedgerID != n.LedgerID() {
		return c, nil
	}
	return tlog.Checkpoint{Size: latest.TreeSize, Root: latest.Root}, err
}

// runTier is the tier daemon.
func (n *Node) runTier() { n.runSteps(n.TierStep, n.tier.Woken(), n.tier.Wait) }

// TierStep begins the next piece of the tier daemon's work, and with Options.Manual does it.
func (n *Node) TierStep() (worked bool, err error) {
	if err := n.Err(); err != nil {
		return false, err
	}
	return n.tier != nil && !n.restoring.Load() && !n.failover.Halted() && n.tier.Step(), nil
}

// Tier has the leader upload every recorded segment that has no object, whatever its age, and publish the archive; with
// evict set, this node then gives up every file that it may. It waits for that as long as the context lasts.
//
// Errors: ledger.ErrNoCold without Options.Tier, *nodeapi.TierError, *nodeapi.Unavailable, and what an eviction met. What was done
// until then stands in the result, and what was begun goes on.
func (n *Node) Tier(ctx context.Context, evict bool) (nodeapi.TierResult, error) {
	deadline, _ := ctx.Deadline()
	return n.BeginTier(evict, deadline).Wait(ctx)
}

// BeginTier is Tier without the wait, for the owner of a node in manual mode. A zero deadline is none.
func (n *Node) BeginTier(evict bool, deadline time.Time) *tier.Pending {
	switch {
	case n.tier == nil:
		return tier.Refused(ledger.ErrNoCold)
	case n.failover.Halted():
		return tier.Refused(&nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: n.failover.Fault()})
	case n.restoring.Load():
		return tier.Refused(&nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node rebuilds its state"})
	case n.Err() != nil:
		return tier.Refused(&nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node has failed"})
	}
	return n.tier.Begin(evict, deadline)
}

// TierStatus says how this node sees its cold tier; the zero TierStatus without Options.Tier. It waits for nothing.
func (n *Node) TierStatus() nodeapi.TierStatus {
	if n.tier == nil {
		return nodeapi.TierStatus{}
	}
	return n.tier.Status(n.restoring.Load())
}

// takeTierAsk takes in a round of tiering that another node asks for. For the raft loop.
func (n *Node) takeTierAsk(from uint64, payload []byte) error {
	return n.tier.ReceiveRequest(n.host, from, payload, n.core.SoftState().Role == raft.Leader)
}

// takePublished keeps what the leader tells of the archive. For the raft loop.
func (n *Node) takePublished(from uint64, payload []byte) error {
	if known := n.core.SoftState(); n.tier == nil || known.Leader != from || known.Role == raft.Leader {
		return tier.CheckPublished(payload)
	}
	return n.tier.ReceivePublished(payload)
}

// tellPublished tells the other members what is published, about once in an election timeout.
func (n *Node) tellPublished() {
	st := n.status.Load()
	if st.Role != raft.Leader || n.ticks%uint64(n.opts.ElectionTicks) != 0 {
		return
	}
	if message := n.tier.PublishedMessage(st.Term); message != nil {
		for _, p := range st.Peers {
			n.net().SendRequest(p.ID, message)
		}
	}
}
