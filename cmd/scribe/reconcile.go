package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/failback"
	"github.com/scribe-ledger/scribe/internal/admin/reconcile"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
)

// reconciling is one run of scribe reconcile.
type reconciling struct {
	formerSide
	prompt          *prompter
	out             *printer
	from            []string
	choice          reconcile.Choice
	limit           uint
	yes, incomplete bool
}

func newReconcileCommand(run *runner, env *environment, conn *connector, prompt *prompter, out *printer) *cobra.Command {
	r := &reconciling{prompt: prompt, out: out, formerSide: formerSide{env: env, conn: conn}}
	cmd := &cobra.Command{
		Use:   "reconcile",
		Short: "Show the writes that only a lost region had, and append those that are chosen",
		Long: `Reconcile asks the members that a fail-over has left behind for their tails, and shows the newest one beside what was
written since. It changes nothing without --append:

  all        every write, also on top of newer versions, which stay in the history
  unchanged  the writes whose key has no newer version
  none       no write; only the choice is recorded

Each new version is followed by an entry that names its origin. No write is appended twice, so the command can be
repeated. Changes of access keys are reported and never appended. It takes an admin's key.`,
		Example: `  scribe reconcile
  scribe reconcile --append unchanged
  scribe reconcile --from /mnt/node-1 --from node-2.tail --append all --yes`,
		Args: cobra.NoArgs,
	}
	r.addFlags(cmd)
	flags := cmd.Flags()
	flags.StringArrayVar(&r.from, "from", nil,
		"a fenced member's URL, a stopped member's data directory or a tail's file; repeatable (default: all lost members are asked)")
	flags.StringVar((*string)(&r.choice), "append", "", "the `CHOICE`: all, unchanged or none")
	flags.UintVar(&r.limit, "limit", 50, "show at most `N` writes of each state; 0, and --json, show all")
	flags.BoolVar(&r.incomplete, "incomplete", false, "append although too few members were read to have every acknowledged write")
	flags.BoolVar(&r.yes, "yes", false, "do not ask")
	return run.withClient(cmd, r.run)
}

func (r *reconciling) run(ctx context.Context, c *client.Client, _ []string) error {
	if !slices.Contains([]reconcile.Choice{"", reconcile.All, reconcile.Unchanged, reconcile.None}, r.choice) {
		return &usageError{"--append is all, unchanged or none"}
	}
	survey, err := failback.Look(ctx, c, r.dial)
	if err != nil {
		return err
	}
	if survey.Failover == nil && len(r.from) == 0 {
		const text = "no member that answers knows of a fail-over; after scribe recover, name the others' directories by --from"
		if r.choice != "" {
			return errors.New(text)
		}
		return r.out.printResult(struct{}{}, "There is no tail: %s.", text)
	}
	t, err := r.open(ctx, survey)
	if err != nil {
		return err
	}
	defer t.Close()
	if r.choice == "" || !r.yes {
		if err := r.report(ctx, survey.Client(), t, ""); err != nil || r.choice == "" {
			return err
		}
		if err := r.prompt.confirm(fmt.Sprintf("Append %s?", r.choice)); err != nil {
			return err
		}
	}
	if err := r.report(ctx, survey.Client(), t, r.choice); err != nil {
		return fmt.Errorf("%w; repeat the command to go on", err)
	}
	return nil
}

// open reads the newest of the members' tails.
func (r *reconciling) open(ctx context.Context, survey *failback.Survey) (*reconcile.Tail, error) {
	var tails []recovery.FoundTail
	for _, name := range r.from {
		stored, err := r.openSource(ctx, name, survey.Ledger.ClusterID)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		defer stored.Close()
		found, err := recovery.SeekTails(ctx, stored.Source, survey.Ledger, *cmp.Or(stored.From, &survey.Ledger.Size))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if tails = append(tails, found); found.ClusterID != tails[0].ClusterID {
			return nil, fmt.Errorf("%s and %s are of two former clusters; reconcile one after the other", r.from[0], name)
		}
	}
	if len(r.from) == 0 {
		for _, l := range survey.AskLost(ctx, nil) {
			if l.Err != nil {
				r.warn("node %d gives no tail: %v", l.NodeID, l.Err)
				continue
			}
			tails = append(tails, l.Tail)
		}
	}
	if len(tails) == 0 {
		return nil, errors.New("no lost member gives its tail; start them, or name their data directories by --from")
	}
	if unheard := recovery.UnreachedMembers(tails, survey.Survivors(tails[0].ClusterID)); unheard != nil {
		text := fmt.Sprintf("acknowledged writes may be missing, since a majority of the voters was not read: %s", nodeNames(unheard))
		if r.choice != "" && !r.incomplete {
			return nil, fmt.Errorf("%s; start them, name them by --from, or go on with --incomplete", text)
		}
		r.warn("%s", text)
	}
	return reconcile.Open(ctx, survey.Client(), recovery.NewestTail(tails), survey.Reserved)
}

func (r *reconciling) warn(format string, args ...any) {
	fmt.Fprintf(r.env.stderr, "scribe: WARNING: %s\n", humanize.Line(fmt.Sprintf(format, args...)))
}
