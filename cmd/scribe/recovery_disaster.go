package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
)

// These follow the labels "withheld" and "blocked".
const (
	withheldAdvice = "values with a subject, until scribe erase --replay FILE or scribe disaster done erasures"
	blockedAdvice  = "applications, until scribe erase --replay FILE or scribe disaster done access"
)

// disasterCmd implements scribe disaster.
type disasterCmd struct {
	prompt *prompter
	out    *printer

	yes bool
}

func newDisasterCommand(run *runner, prompt *prompter, out *printer) *cobra.Command {
	dc := &disasterCmd{prompt: prompt, out: out}
	cmd := &cobra.Command{
		Use:   "disaster",
		Short: "Show or acknowledge the steps that remain after a restore, a recovery or a failover",
		Long: `Disaster names the steps that remain after the latest restore, recovery or
failover. scribe doctor explains each of them, and docs/operations/disaster.md
has the whole procedure.`,
		Example: `  scribe disaster
  scribe disaster --json`,
		Args: cobra.NoArgs,
	}
	declare := &cobra.Command{
		Use:   "declare-lost",
		Short: "Declare that the original cluster will never run again",
		Long: `Declare-lost records that this cluster replaces the one from which it was
restored or recovered. Only then does scribe doctor offer to take over the
original's stores and backup, and exit with 1 until every step is done.

A restored cluster also records the declaration in the
archive, once it owns that. The original's members stop serving when they read it.
An original below level 9 is never fenced, and must be stopped by hand. The
command says on standard error whether it fences.

Never run it in a rehearsal, where all of this would damage production. The
command itself takes nothing over. It needs the admin role.`,
		Example: `  scribe disaster declare-lost --yes`,
		Args:    cobra.NoArgs,
	}
	declare.Flags().BoolVarP(&dc.yes, "yes", "y", false, "do not ask for confirmation")
	done := &cobra.Command{
		Use:   "done STEP",
		Short: "Acknowledge a step that scribe doctor cannot observe",
		Long: `Done removes a step from the findings of scribe doctor, which says when that is
right. It needs the admin role.

Three steps end a restriction, so acknowledge them only when they are true:

  erasures  No erasure is missing. Withheld values are served again.
  access    No revocation, rotation or closing is missing. Applications are served.
  holds     The lost captures were reconciled or delivered again. Holds expire.

scribe erase --replay repeats what the first two lack, and ends them.

STEP is one of ` + strings.Join(checklist.StepMarks(), ", ") + `.`,
		Example:   `  scribe disaster done verifier-key`,
		Args:      cobra.ExactArgs(1),
		ValidArgs: checklist.StepMarks(),
	}
	cmd.AddCommand(run.withClient(declare, dc.declareLost), run.withClient(done, dc.acknowledge))
	return run.withClientOptions(cmd, quickOptions(), dc.show)
}

func (dc *disasterCmd) show(ctx context.Context, c *client.Client, _ []string) error {
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if s.Checklist == nil {
		return dc.out.printResult(struct{}{}, "this node knows of no restore or recovery")
	}
	return dc.print(*s.Checklist)
}

func (dc *disasterCmd) declareLost(ctx context.Context, c *client.Client, _ []string) error {
	const action = "declares that the original cluster will never run again, which a rehearsal must not do"
	s, err := c.Status(ctx)
	switch {
	case err != nil:
		// The declaration may still succeed.
		fmt.Fprintf(dc.out.stderr, "scribe: warning: cannot tell whether this fences the original (%s); %s\n", oneLine(err.Error()), neverFenced)
	case s.Checklist != nil:
		fmt.Fprintf(dc.out.stderr, "scribe: %s\n", describeDeclarationFence(s))
	}
	if err := dc.prompt.confirmChange(dc.yes, action); err != nil {
		return err
	}
	return dc.mark(ctx, c, checklist.OriginalLost)
}

func (dc *disasterCmd) acknowledge(ctx context.Context, c *client.Client, args []string) error {
	if marks := checklist.StepMarks(); !slices.Contains(marks, args[0]) {
		return &usageError{fmt.Sprintf("STEP must be one of %s; the other steps end when scribe doctor sees them done",
			strings.Join(marks, ", "))}
	}
	return dc.mark(ctx, c, args[0])
}

func (dc *disasterCmd) mark(ctx context.Context, c *client.Client, mark string) error {
	list, err := c.MarkChecklist(ctx, mark)
	if err != nil {
		return err
	}
	return dc.print(list)
}

func (dc *disasterCmd) print(list client.Checklist) error {
	original := "not declared lost"
	if list.OriginalLost {
		original = "declared lost"
	}
	remaining := cmp.Or(strings.Join(list.Remaining, ", "), "none")
	text := fmt.Sprintf("cause     %s\noriginal  %s\nremaining %s", oneLine(list.Cause), original, oneLine(remaining))
	if list.ValuesWithheld {
		text += "\nwithheld  " + withheldAdvice
	}
	if list.ApplicationsBlocked {
		text += "\nblocked   " + blockedAdvice
	}
	return dc.out.printResult(list, "%s", text)
}
