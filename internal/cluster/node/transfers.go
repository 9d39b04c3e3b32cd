package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/cluster/transferplan"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// PlanTransfers returns the plan of a list, for DecideTransfers or Driver.BeginChain.
func (n *Node) PlanTransfers(caller transferplan.Caller, list *transfer.List) *transferplan.Plan {
	env := transferplan.Env{Ledger: n.ledger, Keys: n.subjects, Now: planClock{n.clock}.Now,
		DeclinesInApply: func() bool { return n.level.hasReached(terms.Level) }}
	return transferplan.New(env, caller, list)
}

// DecideTransfers gives each request of a plan its result. newContext returns a context with a new deadline,
// so that a store which hangs for one transfer leaves time for the others.
//
// An error concerns the cluster. It is a *nodeapi.Unavailable with the reason OutcomeUnknown if a transfer may
// have been decided.
func (n *Node) DecideTransfers(newContext func() context.Context, plan *transferplan.Plan) error {
	d := transferDecider{submitter: n.submitter, newContext: newContext, plan: plan}
	err := d.decideAll()
	if err == nil || !d.mayHaveWritten {
		return err
	}
	return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: fmt.Sprintf("a transfer may have been decided; repeat the request: %v", err)}
}

// A transferDecider writes the runs of one plan.
type transferDecider struct {
	submitter  *submitter
	newContext func() context.Context
	plan       *transferplan.Plan

	isCurrent      bool // the member has caught up since the client's call
	mayHaveWritten bool
}

func (d *transferDecider) decideAll() error {
	if d.plan.ReadsLedger() {
		if err := d.catchUp(); err != nil {
			return err
		}
	}

	for !d.plan.IsDone() {
		if err := d.decideRun(); err != nil {
			return err
		}
	}
	return nil
}

func (d *transferDecider) decideRun() error {
	ctx := d.newContext()
	cmds, err := d.plan.NextRun(ctx)
	if len(cmds) == 0 {
		return err
	}

	results := make([]ledger.Result, len(cmds))
	d.submitter.attempt(ctx, cmds, d.isCurrent, results)
	for _, r := range results {
		unavailable, ok := errors.AsType[*nodeapi.Unavailable](r.Err)
		isUnknown := ok && unavailable.Reason == nodeapi.OutcomeUnknown
		d.mayHaveWritten = d.mayHaveWritten || r.Err == nil || isUnknown
	}

	if d.plan.NeedsBarrier(results) {
		if err := d.catchUp(); err != nil {
			return err
		}
	}
	return d.plan.Settle(d.newContext(), results)
}

func (d *transferDecider) catchUp() error {
	if err := d.submitter.barrier(d.newContext()); err != nil {
		return err
	}
	d.isCurrent = true
	return nil
}
