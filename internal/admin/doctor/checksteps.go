package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// totalLossPage has the procedure for the loss of all disks.
const totalLossPage = "docs/operations/disaster.md#all-disks-are-lost"

// checkSteps reports the steps that remain after a restore, a recovery or a failover.
func (d *diagnosis) checkSteps() {
	n := d.checklistNode()
	if n == nil || d.leader == 0 {
		return // no step can be taken without a leader
	}
	list := n.Status.Checklist
	evidence := fmt.Sprintf("%s: the cluster was started after a %s", n.name(), list.Cause)
	if list.Cause != checklist.Failover {
		evidence += " at " + list.Time.Format(time.RFC3339)
	}

	hasOwnerFinding := d.hasFinding(Notice, runbook.OtherOwner)
	steps := checklist.Steps()
	for _, name := range list.Remaining {
		at := slices.IndexFunc(steps, func(s checklist.Step) bool { return s.Name == name })
		switch {
		case d.isSeenDone(list, name):
			// The other members learn of a backup or a takeover only after some seconds.
		case at < 0:
			d.addFinding(stepUrgency(checklist.Step{}, list), runbook.StepsRemain,
				fmt.Sprintf("the step %.40q remains, which this version of scribe does not know", name),
				evidence, Step{"Run again with the nodes' version of scribe", "scribe doctor" + d.bestEndpoint()})
		case steps[at].IsStore && hasOwnerFinding:
			// That finding also knows whether a takeover would lose entries.
		default:
			step := steps[at]
			d.addFinding(stepUrgency(step, list), runbook.StepsRemain, describeStep(step, list), evidence, d.adviceForStep(step, list)...)
		}
	}
}

// stepUrgency returns a notice until the operator has declared the original lost: a rehearsal never
// finishes its steps, and scripts that rehearse or restore rely on the exit status 0. So do those that fail over.
func stepUrgency(step checklist.Step, list *client.Checklist) Urgency {
	isOfFailover := list.Cause == checklist.Failover && step.FollowsFailover
	if !list.OriginalLost || isOfFailover {
		return Notice
	}
	return Warning
}

// describeStep returns the step's problem, with the restriction that waits for the step.
func describeStep(step checklist.Step, list *client.Checklist) string {
	switch {
	case step.Name == checklist.ErasuresStep && list.ValuesWithheld:
		return step.Problem + ", so the values that have a subject are withheld"
	case step.Name == checklist.AccessStep && list.ApplicationsBlocked:
		return step.Problem + ", so applications get 503"
	}
	return step.Problem
}

// isSeenDone reports whether any node knows that a step of list is done.
func (d *diagnosis) isSeenDone(list *client.Checklist, step string) bool {
	return slices.ContainsFunc(d.nodes, func(n *Node) bool {
		hasSameList := n.Status != nil && n.Status.Checklist != nil && n.Status.Checklist.Time.Equal(list.Time) &&
			n.Status.Checklist.Cause == list.Cause
		return hasSameList && !slices.Contains(n.Status.Checklist.Remaining, step)
	})
}

// checklistNode returns the node whose checklist counts, or nil if none has one. Until the list is
// in the log, only the nodes that were restored or recovered have it.
func (d *diagnosis) checklistNode() *Node {
	for _, n := range slices.Concat([]*Node{d.best}, d.nodes) {
		if n != nil && n.cluster() != "" && n.Status.Checklist != nil {
			return n
		}
	}
	return nil
}

// mayOfferTakeover reports whether the cluster is known not to be a rehearsal of a restore or a recovery.
func (d *diagnosis) mayOfferTakeover() bool {
	n := d.checklistNode()
	return n == nil || n.Status.Checklist.OriginalLost
}

func (d *diagnosis) adviceForStep(step checklist.Step, list *client.Checklist) []Step {
	if step.TakesOver && !list.OriginalLost {
		return slices.Concat(d.declareLostSteps(), d.acknowledgeSteps(step))
	}
	command := step.Command
	isOwnStore := slices.ContainsFunc(d.best.Status.Stores, func(s client.StoreOwner) bool { return s.Store == list.Backup })
	if list.Backup != "" && !isOwnStore {
		command = strings.ReplaceAll(command, checklist.BackupPlaceholder, humanize.ShellWord(list.Backup))
	}
	return slices.Concat([]Step{{step.Do, command + d.bestEndpoint()}}, d.acknowledgeSteps(step))
}

// declareLostSteps returns the steps that must precede the offer of a takeover.
func (d *diagnosis) declareLostSteps() []Step {
	return d.markSteps("Only if the original cluster will never run again, declare it lost, and run scribe doctor again. "+
		"A rehearsal must not do this, because the next steps would damage production", "scribe disaster declare-lost")
}

func (d *diagnosis) acknowledgeSteps(step checklist.Step) []Step {
	if step.MarkWhen == "" {
		return nil
	}
	return d.markSteps(step.MarkWhen, "scribe disaster done "+step.Mark)
}

// markSteps returns a command that makes a mark.
func (d *diagnosis) markSteps(do, command string) []Step {
	// Until the list is in the log, only a node that was restored or recovered can take a mark.
	return []Step{{do, command + " --endpoint " + humanize.ShellWord(d.checklistNode().URL)}}
}

// bestEndpoint returns the flag that directs a command to the node with the authoritative view.
func (d *diagnosis) bestEndpoint() string { return " --endpoint " + humanize.ShellWord(d.best.URL) }
