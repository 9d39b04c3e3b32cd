package node

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/keystore"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/wal"
)

// Status returns a snapshot of the node's view of itself and the cluster. It never blocks.
func (n *Node) Status() nodeapi.Status {
	s := n.reporter.nodeStatus()
	s.FreeBytes, s.ReserveBytes = uint64(max(n.space.free.Load(), 0)), uint64(n.space.reserve.Load())
	s.LastBackup, s.BackupAge = n.lastBackup()
	s.Checklist = n.checklistStatus()
	s.Expiry = n.expiryStatus()
	s.Problems = append(s.Problems, n.failingJobs()...)
	return s
}

// maxReportedCorruptions limits the corrupt copies that Status lists.
const maxReportedCorruptions = 100

// statusReporter assembles the node's status from the state that the other components publish. It
// has no state of its own and is safe for concurrent use.
type statusReporter struct {
	opts         *Options
	log          *wal.Log
	ledger       *ledger.Ledger
	status       *atomic.Pointer[raft.Status]
	applied      *appliedPosition
	signer       *signer.Daemon
	detector     *membership.Detector
	copier       *catchup.Copier
	tier         *tier.Daemon
	failover     *failover.Agent
	regions      *regions.Monitor
	net          *peerNetwork
	clock        *clusterClock
	identity     *datadir.Dir
	health       *health
	admission    *admission
	impairment   *impairmentMonitor
	peers        *peerTracker
	leaderStatus *leaderStatusExchange
	keyStore     *keystore.Maintainer
	owners       *storeOwners
	backfiller   *backfiller
}

// nodeStatus implements [Node.Status].
func (r *statusReporter) nodeStatus() nodeapi.Status {
	st := r.status.Load()
	size, root := r.ledger.Root()
	out := nodeapi.Status{
		NodeID:       r.opts.NodeID,
		ClusterID:    r.identity.Record.ClusterID,
		LedgerID:     r.identity.Record.LedgerID(),
		Role:         roleName(st, r.opts.NodeID),
		Leader:       st.Leader,
		Term:         st.Term,
		CommitIndex:  max(st.Commit, r.applied.index.Load()),
		AppliedIndex: r.applied.index.Load(),
		FirstIndex:   r.log.FirstIndex(),
		LastIndex:    max(st.Last, r.log.LastIndex()),
		TreeSize:     size,
		Root:         root,
		Ready:        r.health.isReady() && r.keyStore.Restoring() == nil,
		Level:        st.Members.Level,
		Regions:      r.regionView(),
	}
	out.Failover, out.Fenced = r.failover.Failover(), r.fencingFailover(st)
	out.EarlierFailovers, out.Moved, out.Returned = r.failover.EarlierFailovers(), r.failover.Moved(), r.failover.Returned()
	out.Recoveries = r.failover.Recoveries()
	fault, writesFault := r.health.fault(), r.admission.writesFault()
	otherLedger, _ := r.failover.OtherLedger()
	keyWarnings := []condition.Report{r.keyStore.KeyServiceWarning(), r.signer.WrappingWarning()}
	// A stuck compaction is often the effect of a failing store, so it follows the problems of the tier.
	lesser := []condition.Report{compactionWarning(r.ledger.StuckCompactions()), r.signer.PlaintextNotice()}
	if !out.Ready {
		// A node is ready without its keys, so they must not be taken for the reason why it is not.
		keyWarnings, lesser = nil, append(keyWarnings, lesser...)
	}
	stall := stallWarning(r.opts.Dir, r.leaderStatus.diskOf(r.opts.NodeID).diskSpeed)
	diskWarnings := append(r.admission.warnings(), r.impairment.warning())
	if r.health.isOutOfMemory.Load() {
		// The first warning is taken for the reason why the node is not ready.
		diskWarnings = append([]condition.Report{r.impairment.warning()}, r.admission.warnings()...)
	}
	warnings := slices.Concat([]condition.Report{otherLedger, r.failover.VoidRecovery(), stall}, diskWarnings,
		keyWarnings, r.keyStore.Warnings(out.Ready), []condition.Report{r.backfiller.warning()})
	warning := cmp.Or(warnings...)
	out.Problems = condition.Present(slices.Concat(warnings, r.tier.Problems(), r.owners.failures(), lesser)...)
	out.FaultCode, out.Fault = fault.Code, fault.Message
	out.WritesFaultCode, out.WritesFault = writesFault.Code, writesFault.Message
	out.WarningCode, out.Warning = warning.Code, warning.Message
	out.Stores = r.owners.status()
	out.KeyStoreRisk = keyStoreRisk(r.opts, r.ledger.Erasure())
	out.Damaged = r.listCorruptions()
	if len(st.Members.Members) > 0 {
		out.Upgrade = r.net.levels().Upgrade(st.Members)
	}
	for _, m := range st.Members.Members {
		out.Members = append(out.Members, r.memberStatus(st, m, out))
	}
	return out
}

// memberStatus returns the status of member m. own is the status of this node.
func (r *statusReporter) memberStatus(st *raft.Status, m raft.Member, own nodeapi.Status) nodeapi.View {
	out := memberView(m)
	if m.ID == st.Leader {
		out.Role = "leader"
	}
	peers, last := r.leaderStatus.peerStatus(st)
	for _, p := range peers {
		if p.ID == m.ID {
			out.MatchIndex, out.Healthy = p.Match, p.Active
		}
	}
	if m.ID == r.opts.NodeID {
		out.HTTPAddr, out.RaftAddr = r.opts.HTTPAddr, r.opts.RaftAddr
		out.Healthy, out.MatchIndex = own.Fault == "", own.LastIndex
	}

	out.Liveness, out.Version = r.detector.Liveness(m.ID, r.clock.reading().Wall)
	if out.Liveness.State == nodeapi.Silent {
		// If the member is overdue for automatic replacement, show what prevents it.
		out.Detail = r.opts.MembershipPolicy.Obstacle(st, r.peers.evidence(st), m)
		if out.Detail != "" {
			out.Code = condition.Other
		}
	}

	out.Level, out.LevelKnown = r.net.peerLevel(m.ID)
	if m.ID == r.opts.NodeID {
		out.Version = r.opts.Version
	}

	// A member shows one problem, and each of these replaces the ones before it.
	if out.LevelKnown && out.Level < st.Members.Level {
		out.Healthy, out.Code = false, condition.Outdated
		out.Detail = fmt.Sprintf("its program is too old for this cluster: it supports feature "+
			"level %d, but the cluster is at level %d; upgrade that node", out.Level, st.Members.Level)
	}
	if i := slices.IndexFunc(peers, func(p raft.PeerStatus) bool { return p.ID == m.ID }); i >= 0 && peers[i].Lost {
		// The member has lost entries that it had acknowledged, as after a restore from an old
		// copy.
		out.Healthy, out.Code, out.Detail = false, condition.Rejected, rollbackReason(m.ID)
	}
	switch disk := r.leaderStatus.diskOf(m.ID); {
	case disk.isStalled && out.Liveness.State != nodeapi.Silent: // A silent member's last report is outdated.
		out.Healthy, out.Code, out.Detail = false, condition.DiskStalled, "its disk has stalled"
	case disk.isLow:
		out.Healthy, out.Code = false, condition.DiskFull
		out.Detail = "its disk is full: free space is below the reserve"
	}

	out.Draining = slices.Contains(r.detector.Draining(), m.ID)
	out.Lag = last - min(out.MatchIndex, last)
	return out
}

// regionView returns the status of the regions.
func (r *statusReporter) regionView() *nodeapi.Regions {
	measured, _ := r.net.current().(regions.Network)
	return r.regions.View(r.status.Load(), r.detector, measured)
}

// fencingFailover returns the failover or the recovery that fenced this member, once the member has
// applied all that it will. Otherwise it returns nil. After a failover, that is the whole log.
func (r *statusReporter) fencingFailover(st *raft.Status) *nodeapi.Failover {
	fence, last := r.failover.Fenced(), st.Last
	if fence != nil && fence.IsRecovery {
		last = st.Commit
	}
	if st.Leader != 0 || r.applied.index.Load() < last {
		return nil
	}
	return fence
}

// listCorruptions returns the corrupt copies of segments, sorted by segment.
func (r *statusReporter) listCorruptions() []nodeapi.Damage {
	var out []nodeapi.Damage
	if c := r.copier; c != nil {
		for id, problem := range c.PendingRepairs() {
			out = append(out, nodeapi.Damage{Segment: id, What: "file", Problem: problem,
				Code: condition.Corrupt})
		}
	}
	out = r.tier.Damaged(out)
	slices.SortFunc(out, func(a, b nodeapi.Damage) int {
		return cmp.Or(strings.Compare(a.Segment, b.Segment), strings.Compare(a.What, b.What))
	})
	return out[:min(len(out), maxReportedCorruptions)]
}

// memberView returns the parts of a member's status that follow from the membership.
func memberView(m raft.Member) nodeapi.View {
	out := nodeapi.View{NodeID: m.ID, RaftAddr: m.RaftAddr, HTTPAddr: m.HTTPAddr, Region: m.Region,
		Voter: !m.Role.IsNonVoting(), Role: "follower"}
	if m.Role.IsNonVoting() {
		out.Role, out.Standby = "learner", m.Role == raft.Joining
	}
	switch m.Role {
	case raft.IncomingVoter:
		out.Joint = "incoming"
	case raft.LeavingVoter, raft.DemotedVoter:
		out.Joint = "outgoing"
	}
	return out
}

func roleName(st *raft.Status, id uint64) string {
	if m, ok := st.Members.Get(id); ok && m.Role.IsNonVoting() {
		return "learner"
	}
	return st.Role.String()
}
