package node

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// advanceMembership is advanceChange for a membership change, on the leader. It carries out the
// decision of decideMembership.
func (cc *confChanger) advanceMembership(c *confChange, st *raft.Status) (finished bool, err error) {
	target, targetErr := c.Target(st)
	vacated, replaced := cc.opts.MembershipPolicy.Vacated(st, cc.peers.evidence(st), c.Change)

	facts := cc.gatherFacts(c, st)
	facts.isInEffect = target.Equal(st.Members)
	if targetErr != nil {
		facts.targetErr = cc.opts.MembershipPolicy.Postponed(st, c.Change, targetErr)
	}
	if replaced != 0 {
		facts.vacates, target = true, vacated
	}

	decision := decideMembership(&facts)
	for decision.step == runGuard {
		// Later steps must wait for the removal of the dead voter; see membershipFacts.isStarted.
		c.started = c.started || facts.vacates
		facts.results[decision.guard] = cc.runGuard(decision.guard, c, st, target)
		decision = decideMembership(&facts)
	}

	switch decision.step {
	case rejectChange:
		return true, decision.outcome
	case confirmChange:
		if decision.outcome == nil {
			c.inEffectTerm = st.Term
		}
		return cc.confirmOutcome(c, st, decision.outcome)
	case proposeChange:
		return cc.proposeMembers(c, st, target, replaced)
	}
	return false, nil
}

// gatherFacts returns the facts that do not depend on the members after the change.
func (cc *confChanger) gatherFacts(c *confChange, st *raft.Status) membershipFacts {
	_, isMember := st.Members.Get(c.NodeID)
	isReclaim := c.Op == membership.Join && c.from != 0 && c.from == c.NodeID // see introducer.reclaimID
	isKeyStorePrivate := cc.opts.KeyStore != nil && cc.opts.KeyStore.IsPrivate

	return membershipFacts{
		op:              c.Op,
		waited:          cc.timeSince(c.queuedAt),
		isAnyPending:    st.MembersPending,
		wasInEffect:     c.inEffectTerm == st.Term,
		isStarted:       c.started,
		isLateReclaim:   isReclaim && !isMember && !c.started,
		hasPrivateKeys:  isKeyStorePrivate && cc.ledger.Erasure().Revision > 0,
		lacksRegions:    cc.opts.Region != "" && hasVoterWithoutRegion(st.Members),
		isVoterSyncing:  slices.ContainsFunc(st.Peers, isAwaitingFirstAppend),
		electionTimeout: time.Duration(cc.opts.ElectionTicks) * cc.opts.Heartbeat,
		probeTime:       time.Duration(cc.appends.probeTicks()) * cc.opts.Heartbeat,
		results:         make(map[changeGuard]guardResult),
	}
}

func (cc *confChanger) timeSince(tick uint64) time.Duration {
	return time.Duration(cc.raft.ticks-tick) * cc.opts.Heartbeat
}

// runGuard checks a change that would result in target.
func (cc *confChanger) runGuard(guard changeGuard, c *confChange, st *raft.Status, target raft.Membership) (r guardResult) {
	switch guard {
	case guardDisplacement:
		r.wait, r.objection = cc.joinGuard.check(c.Change, st, target, cc.peers.detector, cc.timeSince(c.queuedAt))

	case guardQuorum:
		// A voter that has just stopped still appears active, so only responses that arrive after the
		// request count.
		if c.checkTerm != st.Term {
			c.checkedAt, c.checkTerm = cc.raft.ticks, st.Term
		}
		ticks := int(cc.raft.ticks - c.checkedAt)
		r.objection = cc.appends.reportedFaults(st).CheckQuorum(st, target, ticks, cc.peers.detector.Draining()...)
		r.age = cc.timeSince(c.checkedAt)

	case guardSigningKey:
		r.objection = cc.keyHolders.checkRemoval(st, target)

	case guardKeyStore:
		r.wait, r.objection = cc.keyStore.CheckChange(&c.Change, &c.keyStoreSurvey, target, st, cc.timeSince(c.queuedAt))

	case guardApproval:
		r.objection = cc.failover.ApproveChange(st, target)
		if r.objection != nil {
			c.objectedAt = cmp.Or(c.objectedAt, cc.raft.ticks)
			r.age = cc.timeSince(c.objectedAt)
		}

	case guardAppends:
		r.wait, r.objection = cc.confirmAppends(&c.probe, st, target)
	}
	return r
}

// proposeMembers proposes target for c, and updates st. replaced is the dead voter that target
// removes for a join, or 0.
func (cc *confChanger) proposeMembers(c *confChange, st *raft.Status, target raft.Membership, replaced uint64) (finished bool, _ error) {
	if cc.handOverBeforeRemoval(c, st, target) {
		return false, nil
	}

	_, err := cc.raft.core.ProposeMembers(target)
	if isProposalPostponed(err) {
		return false, nil
	}
	if err != nil {
		return true, &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: err.Error()}
	}

	c.tried, c.proposedTerm, c.probe = true, st.Term, appendProbe{}
	cc.logReplacement(replaced)
	*st = cc.raft.core.Status()
	cc.publisher.publish()
	return false, nil
}

// handOverBeforeRemoval starts a transfer if target takes this leader's vote, and the core might then hand
// over to an unfit voter, because it compares only logs. The new leader continues c. There is one attempt,
// so that a failed transfer does not prevent the removal.
func (cc *confChanger) handOverBeforeRemoval(c *confChange, st *raft.Status, target raft.Membership) (hasStarted bool) {
	if target.IsVoter(st.ID) || c.hasHandedOver {
		return false
	}
	best := cc.memberDisks.bestSuccessor(st)
	isWorse := func(s successor) bool {
		return s.fitness > best.fitness && !s.fitness.canLead() && s.fitness != fitnessAbsent
	}
	if !slices.ContainsFunc(cc.memberDisks.listSuccessors(st), isWorse) {
		return false
	}
	c.hasHandedOver = true
	return cc.raft.core.Transfer(cc.chooseSuccessor(st)) == nil
}

// isProposalPostponed reports whether the core has rejected new members for a reason that passes.
func isProposalPostponed(err error) bool {
	return errors.Is(err, raft.ErrMembershipPending) || errors.Is(err, raft.ErrOverloaded) || errors.Is(err, raft.ErrNotLeader)
}
