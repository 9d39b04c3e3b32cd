package node

import (
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
)

// This file connects the parts of package failover that need the disk or the archive, and that
// therefore do not run on the raft loop: the members' pulses, the notices of recoveries, and the
// declarations of restored clusters.

// noticePause is the time between two runs of NoticeStep. Most of them make no request.
const noticePause = 250 * time.Millisecond

func (n *Node) newPulseTracker(rng *rand.Rand) *failover.PulseTracker {
	o := &n.opts
	return failover.NewPulseTracker(failover.PulseHost{
		NodeID: o.NodeID, Instance: identity.Instance(n.Instance()), FS: o.FS, Dir: o.Dir, Now: o.Now, Logger: o.Logger,
		NewSeries: rng.Uint32() | 1, Status: n.status.Load,
		Send: func(to uint64, own identity.MemberPulse) { n.net.SendRequest(to, encodePulse(own)) },
	})
}

// newNoticeBoard returns nil if no other cluster can reach the archive.
func (n *Node) newNoticeBoard() *failover.NoticeBoard {
	keeper := n.owners.archive
	if keeper == nil {
		return nil
	}
	return failover.NewNoticeBoard(n.failover, failover.NoticeOptions{
		Archive: n.opts.Tier.Store, Period: keeper.Period(), IsManual: n.opts.Manual,
		IsLedgersArchive: func() bool {
			owner := keeper.State().Record
			return owner.Kind == ownership.Archive && owner.Ledger == n.LedgerID()
		},
	})
}

// ownDeclaration implements ownership.Options.Declaration.
func (n *Node) ownDeclaration() ownership.Declaration {
	list := n.ledger.Checklist()
	// A restored ledger starts with the list of its original, whose declaration does not count.
	isOwnRestore := list != nil && list.Cause == checklist.Restore && list.Cluster == n.ClusterID()
	if !isOwnRestore || !list.HasMark(checklist.OriginalLost) {
		return ownership.Declaration{}
	}
	return ownership.Declaration{Restored: list.Time()}
}

// findFencingRestore returns the restore by which the archive's owner fences this member, or nil.
func (n *Node) findFencingRestore(owner *ownership.Record) *identity.Failover {
	if !owner.HasDeclaredLost(n.LedgerID(), n.ClusterID()) {
		return nil
	}
	restored := owner.Declaration.Restored
	if n.predatesDisaster(restored.UnixMicro()) {
		// This cluster is younger than the owner, so it is not the owner's original.
		return nil
	}
	if _, err := raft.ParseClusterID(owner.Cluster); err != nil {
		// IDENTITY could not be read again with this fence.
		return nil
	}
	return &identity.Failover{IsRecovery: true, Former: n.ClusterID(), Cluster: owner.Cluster, Time: restored}
}

func encodePulse(p identity.MemberPulse) []byte {
	b := binary.BigEndian.AppendUint64([]byte{byte(requestPulse)}, uint64(p.Instance))
	b = binary.BigEndian.AppendUint32(b, p.Series)
	return binary.BigEndian.AppendUint64(b, p.Count)
}

func parsePulse(from uint64, payload []byte) (identity.MemberPulse, error) {
	r := newRequestReader(payload[1:])
	p := identity.MemberPulse{NodeID: from}
	p.Instance = identity.Instance(r.BE64())
	p.Series = r.BE32()
	p.Count = r.BE64()
	r.FailIf(p.Instance == 0 || p.Series == 0)
	return p, r.end(requestPulse)
}

func handlePulse(pulses *failover.PulseTracker, from uint64, payload []byte) error {
	p, err := parsePulse(from, payload)
	if err != nil {
		return err
	}
	pulses.Receive(p)
	return nil
}

// PulseStep increments this member's pulse and sends it to the other members, if that is due.
func (d Driver) PulseStep() (worked bool, err error) {
	return d.runDaemonStep(func() bool { return d.n.identity.IsAtFloor() && d.n.pulses.Step() })
}

// NoticeStep posts this member's recovery in the archive, or looks there for the recovery of a
// silent member, if either is due.
func (d Driver) NoticeStep() (worked bool, err error) {
	n := d.n
	return d.runDaemonStep(func() bool { return n.notices != nil && n.notices.Step(n.owners.ctx) })
}

// Cold returns the source of evicted segments, or nil without an archive.
func (n *Node) Cold() ledger.Cold {
	if n.tier == nil {
		return nil
	}
	return n.tier.Cold()
}
