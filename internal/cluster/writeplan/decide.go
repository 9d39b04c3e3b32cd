package writeplan

import (
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// This file decides how much of a chain one plan covers. All lookups of a plan precede its writes,
// so the plan ends where a decision would depend on an earlier command's outcome. The node plans
// the remaining commands once it has those outcomes.

// CanAdd reports whether the plan can cover the next command of the chain.
func (p *Plan) CanAdd(cmd *ledger.Command) bool {
	if p.hasEnded {
		return false
	}
	if p.chosen == nil {
		return true
	}
	// The earlier command may fail, so the subject that such a put inherits is not known yet.
	inheritsFromPlan := slices.ContainsFunc(cmd.Ops, func(op ledger.WriteOp) bool {
		return op.CanInherit() && p.chosen[string(op.Key)]
	})
	return !inheritsFromPlan
}

// Decide adds the next command of the chain to the plan, with the subjects that subject.go chooses
// for its puts. It does no I/O.
//
// The plan ends after a rejected command with several ops, and after one that closes or deletes an
// account. It ends before a rejected command whose conditions must see the earlier commands, which it
// then does not add.
func (p *Plan) Decide(cmd *ledger.Command, f Facts) {
	w := rejectIfClosed(p.decideWrite(cmd, f), p.access)
	w = withDemands(w, f)
	isRejected := w.IsRejected()
	if isRejected && p.dependsOnPlannedWrites(cmd) {
		// A failed condition takes precedence over the rejection (see ConfirmRejections).
		p.hasEnded = true
		return
	}
	p.Writes = append(p.Writes, w)

	isLast := len(p.Writes) == p.chainLength
	callerMaySplit := isRejected && len(cmd.Ops) > 1 // no later command may overtake the parts
	p.hasEnded = isLast || callerMaySplit || w.assumesAccount()
	if p.hasEnded || p.hasNoSubjects() {
		return
	}

	// A put that has inherited changes nothing, although it has a Subject in w.Cmd.
	p.addChosenKeys(cmd.Ops)
}

// dependsOnPlannedWrites reports whether the planned writes could change the outcome of a
// condition, a delete or an add of cmd.
func (p *Plan) dependsOnPlannedWrites(cmd *ledger.Command) bool {
	return command.Dependent(cmd.Ops) > 0 && p.CountProposals() > 0
}

// addChosenKeys records the keys whose subjects ops can change.
func (p *Plan) addChosenKeys(ops []ledger.WriteOp) {
	for i := range ops {
		op := &ops[i]
		if !op.IsPut() || op.CanInherit() {
			continue
		}
		if p.chosen == nil {
			p.chosen = make(map[string]bool)
		}
		p.chosen[string(op.Key)] = true
	}
}
