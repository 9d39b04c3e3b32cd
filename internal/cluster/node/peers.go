package node

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
)

// peerTracker keeps the network's peer list up to date and exchanges liveness reports for the
// failure detector. It runs on the raft loop, except that any goroutine may call evidence.
type peerTracker struct {
	opts       *Options
	ledger     *ledger.Ledger
	status     *atomic.Pointer[raft.Status]
	rebuilding *atomic.Bool
	detector   *membership.Detector
	signer     *signer.Daemon
	failover   *failover.Agent
	net        *peerNetwork
	identity   *datadir.Dir
	keyHolders *keyHolders
	appends    *appendChecker

	// Owned by the raft loop.
	current          []raft.Member // the list last passed to the network
	reportedKey      bool          // the last report said that this node holds the signing key
	reportedDraining bool          // the last report said that this node is about to stop
}

// updatePeers passes the other members to the network. While this node knows no members, it passes
// the contacts that it received when it joined.
func (t *peerTracker) updatePeers(st *raft.Status) {
	peers := make([]raft.Member, 0, len(st.Members.Members))
	known := st.Known()
	for _, m := range known {
		if m.ID != t.opts.NodeID {
			peers = append(peers, t.identity.Moved(m))
		}
	}
	if len(known) == 0 {
		for _, c := range t.identity.Record.Contacts {
			peers = append(peers, raft.Member{ID: c.NodeID, Role: raft.Learner, RaftAddr: c.RaftAddr})
		}
	}
	if t.failover.Fenced() != nil {
		peers = nil
	}
	if slices.Equal(peers, t.current) {
		return
	}
	t.current = peers
	t.net.SetPeers(slices.Clone(peers))
}

// resendPeers passes the peer list to a new network.
func (t *peerTracker) resendPeers() { t.net.SetPeers(slices.Clone(t.current)) }

// tick advances the failure detector and sends this node's liveness report to the other members
// when one is due, when this node has gained or lost the newest signing key, or when it starts to
// drain.
func (t *peerTracker) tick(now instant) {
	st := t.status.Load()
	isDue, hasKey := t.detector.Tick(time.Duration(now), t.opts.Heartbeat, st), t.signer.HasNewestKey()
	t.keyHolders.tick(st)
	isDraining := slices.Contains(t.detector.Draining(), st.ID)
	if (!isDue && hasKey == t.reportedKey && isDraining == t.reportedDraining) || st.Removed {
		return
	}
	t.reportedKey, t.reportedDraining = hasKey, isDraining
	report := membership.Report{Version: t.opts.Version, HasKeys: hasKey, IsDraining: isDraining, Heard: t.detector.Contacts()}
	for _, m := range t.current {
		t.net.SendRequest(m.ID, report.Encode())
	}
}

// handleReport passes a member's liveness report to the failure detector.
func (t *peerTracker) handleReport(from uint64, payload []byte) error {
	report, err := membership.ParseReport(payload)
	if err != nil {
		return err
	}
	t.detector.HandleReport(from, report)
	return nil
}

// evidence returns the input for the automatic replacement of members.
func (t *peerTracker) evidence(st *raft.Status) membership.Evidence {
	if t.opts.MembershipPolicy.ReplaceAfter == 0 || t.rebuilding.Load() {
		return membership.Evidence{}
	}
	e := t.detector.Evidence(t.ledger.Signing() != nil && !t.signer.HasNewestKey())
	e.Faults = t.appends.reportedFaults(st)
	return e
}

// otherMembers returns the IDs of all members except self.
func otherMembers(st *raft.Status, self uint64) []uint64 {
	var ids []uint64
	for _, m := range st.Members.Members {
		if m.ID != self {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func memberIDs(members []raft.Member) []uint64 {
	ids := make([]uint64, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	return ids
}
