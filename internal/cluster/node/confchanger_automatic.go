package node

import (
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/raft"
)

// proposeAutomatic proposes the changes that the leader makes without a request. It records
// introductions, raises the feature level, demotes rolled-back members, promotes members that have
// caught up, and replaces dead ones.
func (cc *confChanger) proposeAutomatic() error {
	st := cc.raft.core.Status()
	if st.MembersPending || st.Role != raft.Leader {
		// Raft allows one membership change at a time, and only the leader proposes it.
		return nil
	}

	// Introductions and a new level can share a proposal. Each later step runs only if the earlier
	// ones have changed nothing.
	target := failover.AddressesFirst(st.Members, cc.introducer.withIntroductions(st.Members))
	if cc.failover.ApproveChange(&st, target) != nil {
		target = st.Members // the changes below need not wait for it
	}
	target.Level = cc.nextLevel(&st)
	if target.Equal(st.Members) {
		target = cc.introducer.demoteRolledBack(&st)
	}
	if target.Equal(st.Members) {
		target = cc.failover.NextMembers(&st)
	}

	var replaced uint64
	faults := cc.appends.reportedFaults(&st)
	if target.Equal(st.Members) && cc.promoteAt <= cc.raft.ticks {
		// Promotions and replacements are considered once per tick, and not on every turn.
		cc.promoteAt = cc.raft.ticks + 1
		target = cc.opts.MembershipPolicy.PromotedExcept(&st, faults)
		if target.Equal(st.Members) {
			target, replaced = cc.opts.MembershipPolicy.Replaced(&st, cc.peers.evidence(&st))
		}
	}
	if target.Equal(st.Members) {
		return nil
	}

	// An automatic change must pass guardQuorum, guardApproval and guardAppends like a requested
	// one. No caller is waiting, so an objection only postpones the change.
	costsQuorum := faults.CheckQuorum(&st, target, membership.AnyContact, cc.peers.detector.Draining()...) != nil
	if costsQuorum || cc.failover.ApproveChange(&st, target) != nil {
		return nil
	}
	if wait, rejection := cc.confirmAppends(&cc.probe, &st, target); wait || rejection != nil {
		return nil
	}

	_, err := cc.raft.core.ProposeMembers(target)
	switch {
	case err == nil:
		cc.probe = appendProbe{}
		cc.logReplacement(replaced)
		cc.publisher.publish()
		return nil
	case isProposalPostponed(err):
		// A later turn derives the change again. Returning the error would stop the node.
		return nil
	}
	return err
}

// logReplacement logs and counts a removal that this node has proposed under its replacement
// policy. It does nothing if id is 0.
func (cc *confChanger) logReplacement(id uint64) {
	if id != 0 {
		cc.metrics.replaced.Inc()
		cc.opts.Logger.Warn("removing a member that has been unreachable for cluster.replace_after", "node", id)
	}
}

// raiseToFloor proposes identity.Floor if this node leads a cluster below it. The change leaves the
// members as they are, so it skips the guards of other changes, which a missing member could block.
func (cc *confChanger) raiseToFloor() error {
	if cc.raft.core.SoftState().Role != raft.Leader {
		return nil
	}
	st := cc.raft.core.Status()
	if st.Members.Level >= identity.Floor {
		return nil // proposed, but not committed yet
	}
	target := st.Members
	target.Level = cc.prepareLevel(st.Members, identity.Floor)
	if target.Level < identity.Floor || st.MembersPending {
		return nil // the directory is not marked yet, or an earlier change must end first
	}
	_, err := cc.raft.core.ProposeMembers(target)
	if isProposalPostponed(err) {
		return nil
	}
	return err
}

// nextLevel returns the feature level to which this leader raises the cluster automatically.
func (cc *confChanger) nextLevel(st *raft.Status) uint16 {
	return cc.prepareLevel(st.Members, cc.opts.MembershipPolicy.NextLevel(st, cc.net.levels(), cc.identity.Level()))
}

// prepareLevel returns level if the leader may propose it now. Otherwise it returns the cluster's
// current level. The log cleaner must first mark the leader's own directory. If the log writer had
// to mark the directory on a full disk, it would block all writes.
func (cc *confChanger) prepareLevel(members raft.Membership, level uint16) uint16 {
	if level <= cc.identity.Level() {
		return level
	}
	if cc.identity.RequestLevel(level) {
		cc.cleaner.wake()
	}
	return members.Level
}
