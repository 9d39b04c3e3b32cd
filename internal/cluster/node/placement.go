package node

import (
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/raft"
)

// leaderPlacement moves leadership to a preferred region, and away from an impaired
// node. It runs on the raft loop.
type leaderPlacement struct {
	opts        *Options
	metrics     *metrics
	status      *atomic.Pointer[raft.Status]
	syncs       *syncTimer
	detector    *membership.Detector
	signer      *signer.Daemon
	regions     *regions.Monitor
	lifecycle   *lifecycle
	net         *peerNetwork
	raft        *raftState
	impairment  *impairmentMonitor
	health      *health
	memberDisks *memberDisks
	admission   *admission

	// nextHandoverAt is the earliest tick for another attempt of handOverIfImpaired in handoverTerm.
	nextHandoverAt, handoverTerm uint64
}

// tickRegions ticks the region monitor and carries out the work that it returns.
func (p *leaderPlacement) tickRegions(now instant) {
	st := p.status.Load()
	if st.Removed || !st.Members.HasRegions() {
		return
	}
	speed := p.syncs.speed()
	healthy := p.lifecycle.caughtUp.Load() && !speed.isStalled && !speed.isSuspect && !speed.isImpaired &&
		!p.memberDisks.blocksUploads() && p.health.fault().Code+p.admission.writesFault().Code == "" && len(p.admission.warnings()) == 0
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

// handoverTimeouts is the number of maximum election timeouts between two attempts of an impaired
// leader to hand over. Writes wait during each.
const handoverTimeouts = 10

// handOverIfImpaired transfers leadership to a voter that can lead, if this node is impaired. It also
// does so if this node cannot build a segment that the archive needs.
func (p *leaderPlacement) handOverIfImpaired() {
	st := p.status.Load()
	// Only a failed attempt delays the next. A member that is elected again must not hold up writes.
	hasJustTried := st.Term == p.handoverTerm && p.raft.ticks < p.nextHandoverAt
	if st.Role != raft.Leader || st.Members.SoleVoter(st.ID) || hasJustTried {
		return
	}
	reason := p.impairment.handoverReason
	mustUpload := reason == "" && p.memberDisks.blocksUploads()
	if mustUpload {
		reason = "this node cannot build a compacted segment that the leader must upload"
	}
	if reason == "" {
		return
	}

	to := p.memberDisks.pickSuccessor(st, func(s successor) bool {
		if mustUpload {
			// This leader still serves, and a slow voter would hand back to it.
			return s.fitness < fitnessSlow && !s.report.hasStuckCompaction
		}
		return s.fitness.canLead()
	})
	if to.id == 0 {
		return
	}
	p.handoverTerm = st.Term
	p.nextHandoverAt = p.raft.ticks + uint64(handoverTimeouts*p.opts.ElectionMaxTicks)
	if err := p.raft.core.Transfer(to.id); err == nil {
		p.opts.Logger.Warn(reason+"; transferring leadership", "node_id", to.id)
	}
}
