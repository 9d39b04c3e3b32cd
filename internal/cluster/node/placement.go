package node

import (
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/raft"
)

// leaderPlacement moves leadership to a preferred region, and away from a node that is out of disk
// space. It runs on the raft loop.
type leaderPlacement struct {
	opts        *Options
	metrics     *metrics
	status      *atomic.Pointer[raft.Status]
	space       *diskSpace
	syncs       *syncTimer
	detector    *membership.Detector
	signer      *signer.Daemon
	regions     *regions.Monitor
	lifecycle   *lifecycle
	net         *peerNetwork
	raft        *raftState
	descriptors *descriptorMonitor
	health      *health
	disk        *diskMonitor
	memberDisks *memberDisks
	admission   *admission

	// nextDiskTransferAt is the earliest tick for the next transfer caused by low disk space. It is
	// owned by the raft loop.
	nextDiskTransferAt uint64
}

// tickRegions ticks the region monitor and carries out the work that it returns. Members have
// regions only once the cluster's feature level supports them.
func (p *leaderPlacement) tickRegions(now instant) {
	st := p.status.Load()
	if st.Removed || !st.Members.HasRegions() {
		return
	}
	speed := p.syncs.speed()
	healthy := p.lifecycle.caughtUp.Load() && !speed.isStalled && !speed.isSuspect && !p.memberDisks.blocksUploads() &&
		p.health.fault().Code+p.admission.writesFault().Code == "" && len(p.admission.warnings()) == 0
	self := regions.Self{Healthy: healthy, Heard: p.detector.Contacts()}
	if size, at := p.signer.LastSigned(); !at.IsZero() {
		self.Checkpoint = regions.Checkpoint{Seen: true, Size: size, Age: p.opts.Now().Sub(at)}
	}
	work := p.regions.Tick(time.Duration(now), st, self)
	for _, r := range work.Requests {
		p.net.SendRequest(r.To, r.Payload)
	}
	for _, notice := range work.Notices {
		p.opts.Logger.Warn(notice)
	}
	if to := work.Transfer; to.ID != 0 && p.raft.core.Transfer(to.ID) == nil {
		p.metrics.regionTransfers.Inc()
		p.opts.Logger.Info("transferring leadership to a preferred region", "region", to.Region, "node", to.ID)
	}
}

// diskTransferTimeouts is the number of maximum election timeouts between two attempts to transfer
// leadership because of low disk space.
const diskTransferTimeouts = 10

// transferLeadershipIfDiskLow transfers leadership to a voter with free space. It does so if this
// node is rejecting writes, or is about to, for lack of disk space or file descriptors. It also does so
// if this node cannot build a segment that the archive needs.
func (p *leaderPlacement) transferLeadershipIfDiskLow() {
	st := p.status.Load()
	if st.Role != raft.Leader || st.Members.SoleVoter(st.ID) || p.raft.ticks < p.nextDiskTransferAt {
		return
	}
	var reason string
	mustUpload := false
	switch {
	case p.descriptors.exhausted.Load():
		reason = "this node has too many open files"
	case p.space.low.Load() || p.disk.logFull.Load() || p.admission.spaceFault().Message != "":
		reason = "this node's disk is full"
	case p.memberDisks.blocksUploads():
		reason = "this node cannot build a compacted segment that the leader must upload"
		mustUpload = true
	default:
		return
	}
	to := p.memberDisks.pickTransferee(st, func(r diskReport) bool {
		return !r.speed.isStalled && !(mustUpload && r.hasStuckCompaction)
	})
	if to == 0 {
		return
	}
	p.nextDiskTransferAt = p.raft.ticks + uint64(diskTransferTimeouts*p.opts.ElectionMaxTicks)
	if err := p.raft.core.Transfer(to); err == nil {
		p.opts.Logger.Warn(reason+"; transferring leadership", "node_id", to)
	}
}
