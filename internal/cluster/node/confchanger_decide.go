package node

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/keystore"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// This file decides the next step of a requested membership change on the leader. It has no effects:
// confchanger_membership.go gathers the facts and carries out the decision.

// keyReportWait is how long the removal of a key holder waits for another member to report that it
// holds the signing key too.
const keyReportWait = 1500 * time.Millisecond

// membershipFacts is the input of decideMembership.
type membershipFacts struct {
	op        membership.Op
	waited    time.Duration // since the request arrived
	targetErr error         // why the request does not apply to the present members

	isAnyPending bool // the newest configuration is not committed, or is joint
	isInEffect   bool // the present members are the wanted ones
	wasInEffect  bool // this leader has had the wanted members since the request arrived
	isStarted    bool // this leader has begun to vacate a slot for the join
	// vacates indicates that a join must first remove the dead voter whose ID or address it requests.
	vacates bool
	// isLateReclaim indicates that a node asks to be added again, but is no longer a member.
	isLateReclaim  bool
	hasPrivateKeys bool // the ledger has subjects, and its key store is in this node's data directory
	lacksRegions   bool // this node has a region, but some voter's region is not recorded
	isVoterSyncing bool // a peer responds, but has acknowledged no entry in this term

	electionTimeout, probeTime time.Duration

	// results has the guards that have run in this step.
	results map[changeGuard]guardResult
}

// A changeGuard is a check that a change must pass. Several guards start a timer, a survey or a log
// entry, so each runs only after all earlier ones have passed.
type changeGuard string

const (
	guardDisplacement changeGuard = "displacement" // a join must not take the place of a running member
	guardQuorum       changeGuard = "quorum"       // enough voters respond, before and after the change
	guardSigningKey   changeGuard = "signing key"  // a member that can sign remains
	guardKeyStore     changeGuard = "key store"    // a member that can open the key store remains
	guardApproval     changeGuard = "approval"     // the other regions have not failed over
	guardAppends      changeGuard = "appends"      // enough voters prove that they can append
)

// The guards, in their order. guardAppends is last, because a voter's proof soon becomes outdated.
var (
	guardsOfChange = []changeGuard{guardQuorum, guardSigningKey, guardKeyStore, guardApproval, guardAppends}
	guardsOfJoin   = append([]changeGuard{guardDisplacement}, guardsOfChange...)
)

// A guardResult is zero if the guard has passed.
type guardResult struct {
	wait      bool // the guard cannot tell yet
	objection error
	age       time.Duration // how long guardQuorum or guardApproval has waited for other members
}

type membershipStep uint8

const (
	runGuard      membershipStep = iota // and then decide again
	waitForChange                       // decide again in a later step of the raft loop
	rejectChange
	confirmChange // finish with the outcome, once this node has confirmed that it still leads
	proposeChange
)

// A membershipDecision is the output of decideMembership.
type membershipDecision struct {
	step    membershipStep
	guard   changeGuard // for runGuard
	outcome error       // for rejectChange and confirmChange
}

var errSelfJoin = &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: "a removed node cannot add itself; ask a member"}

// decideMembership returns the next step of a change. The first case that matches applies.
func decideMembership(f *membershipFacts) membershipDecision {
	switch {
	case f.wasInEffect:
		// A later change may have undone this one while it awaited its confirmation. A removal that ran
		// again would remove the successor of its node.
		return membershipDecision{step: confirmChange}
	case f.isStarted && f.isAnyPending:
		// The slot is not free until the removal is complete, so the join would still look invalid.
		return membershipDecision{step: waitForChange}
	case f.isLateReclaim:
		// The node has sent this request as a member. It must not undo the node's removal.
		return membershipDecision{step: rejectChange, outcome: errSelfJoin}
	case f.vacates:
		// This step only removes the dead voter. The join follows in a later one.
		return decideByGuards(f, guardsOfChange)
	case f.targetErr != nil:
		// The error follows from the members, of which a deposed leader has an outdated view.
		return membershipDecision{step: confirmChange, outcome: f.targetErr}
	case f.isAnyPending:
		// The pending change may be this one, and it can still be lost.
		return membershipDecision{step: waitForChange}
	case f.isInEffect:
		return membershipDecision{step: confirmChange}
	case f.op != membership.Join:
		return decideByGuards(f, guardsOfChange)
	case f.hasPrivateKeys:
		// The new member could not decrypt any value that has a subject.
		return membershipDecision{step: rejectChange, outcome: keystore.ErrJoinPrivate}
	case f.lacksRegions && f.waited < 3*f.electionTimeout:
		// A new cluster is about to record its voters' regions, which determine the members that may
		// fail over.
		return membershipDecision{step: waitForChange}
	}
	return decideByGuards(f, guardsOfJoin)
}

// decideByGuards returns the decision of the first guard that does not pass.
func decideByGuards(f *membershipFacts, guards []changeGuard) membershipDecision {
	for _, guard := range guards {
		result, hasRun := f.results[guard]
		switch {
		case !hasRun:
			return membershipDecision{step: runGuard, guard: guard}
		case result.objection != nil:
			if decision := weighObjection(f, guard, result); decision.step != proposeChange {
				return decision
			}
		case result.wait:
			return membershipDecision{step: waitForChange}
		}
	}
	return membershipDecision{step: proposeChange}
}

// weighObjection decides on one guard's objection. It returns proposeChange if the operator has
// overruled that guard.
func weighObjection(f *membershipFacts, guard changeGuard, result guardResult) membershipDecision {
	switch guard {
	case guardDisplacement:
		// The objection rests on the members, of which a deposed leader has an outdated view.
		return membershipDecision{step: confirmChange, outcome: result.objection}

	case guardQuorum:
		// Live voters respond within an election timeout. On slow disks, the first acknowledgements of
		// a term take longer than that.
		mayBeSyncing := f.isVoterSyncing && result.age <= f.probeTime
		if result.age <= f.electionTimeout || mayBeSyncing {
			return membershipDecision{step: waitForChange}
		}

	case guardSigningKey:
		if f.op.IsForced() {
			return membershipDecision{step: proposeChange}
		}
		if f.waited < keyReportWait {
			return membershipDecision{step: waitForChange}
		}

	case guardApproval:
		if result.age < failover.ApprovalTimeout {
			return membershipDecision{step: waitForChange}
		}
		if rejection := unapprovedChange(f.op, result.objection); rejection != nil {
			return membershipDecision{step: rejectChange, outcome: rejection}
		}
		return membershipDecision{step: proposeChange}
	}
	return membershipDecision{step: rejectChange, outcome: result.objection}
}
