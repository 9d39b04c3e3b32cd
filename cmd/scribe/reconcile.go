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

// reconcileCmd implements scribe reconcile.
type reconcileCmd struct {
	fencedDialer
	prompt          *prompter
	out             *printer
	from            []string
	choice          reconcile.Choice
	limit           uint
	yes, incomplete bool
}

func newReconcileCommand(run *runner, env *environment, conn *connector, prompt *prompter, out *printer) *cobra.Command {
	r := &reconcileCmd{prompt: prompt, out: out, fencedDialer: fencedDialer{env: env, conn: conn}}
	cmd := &cobra.Command{
		Use:   "reconcile",
		Short: "Show and optionally append the writes that only a lost region had",
		Long: `Reconcile fetches the unreplicated writes (the tail) from the members that a
failover left behind, and shows the most recent tail next to what has been
written since. It changes nothing unless --append is given:
  all        append every write, even over newer versions, which stay in history
  unchanged  append only the writes whose key has no newer version
  none       append nothing, but record the decision

Each appended version is followed by an entry that records its origin. No write
is appended twice, so the command is safe to repeat. Access key changes are
reported but never appended. The command requires an access key with the admin
role.`,
		Example: `  scribe reconcile
  scribe reconcile --append unchanged
  scribe reconcile --from /mnt/node-1 --from node-2.tail --append all --yes`,
		Args: cobra.NoArgs,
	}
	r.addFlags(cmd)
	flags := cmd.Flags()
	flags.StringArrayVar(&r.from, "from", nil,
		"URL of a fenced member, data directory of a stopped member, or tail file (repeatable; "+
			"default all lost members)")
	flags.StringVar((*string)(&r.choice), "append", "", "`CHOICE` of writes to append: all, unchanged or none")
	flags.UintVar(&r.limit, "limit", 50, "show at most `N` writes per state; 0 and --json show all")
	flags.BoolVar(&r.incomplete, "incomplete", false, "append even if too few members were read to have every acknowledged write")
	flags.BoolVar(&r.yes, "yes", false, "do not ask for confirmation")
	return run.withClient(cmd, r.run)
}

func (r *reconcileCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	if !slices.Contains([]reconcile.Choice{"", reconcile.All, reconcile.Unchanged, reconcile.None}, r.choice) {
		return &usageError{"--append must be all, unchanged or none"}
	}
	survey, err := r.inspect(ctx, c)
	if err != nil {
		return err
	}
	if survey.Failover == nil && len(r.from) == 0 {
		const text = "no responding member knows of a failover; after scribe recover, specify the other members' directories with --from"
		if r.choice != "" {
			return errors.New(text)
		}
		return r.out.printResult(struct{}{}, "There is no tail: %s.", text)
	}
	t, err := r.openNewestTail(ctx, survey)
	if err != nil {
		return err
	}
	defer t.Close()
	if r.choice == "" || !r.yes {
		if err := r.processTail(ctx, survey.Client(), t, ""); err != nil || r.choice == "" {
			return err
		}
		if err := r.prompt.askConfirmation(fmt.Sprintf("Append %s?", r.choice)); err != nil {
			return err
		}
	}
	if err := r.processTail(ctx, survey.Client(), t, r.choice); err != nil {
		return fmt.Errorf("%w; run the command again to resume", err)
	}
	return nil
}

// openNewestTail opens the most recent of the members' tails.
func (r *reconcileCmd) openNewestTail(ctx context.Context, survey *failback.Survey) (*reconcile.Tail, error) {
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
			return nil, fmt.Errorf("%s and %s belong to different former clusters; reconcile them one at a time", r.from[0], name)
		}
	}
	if len(r.from) == 0 {
		for _, l := range survey.QueryLost(ctx, nil) {
			if l.Err != nil {
				r.printWarning("cannot get the tail of node %d: %v", l.NodeID, l.Err)
				continue
			}
			tails = append(tails, l.Tail)
		}
	}
	if len(tails) == 0 {
		return nil, errors.New("no lost member returned its tail; start them, or specify their data directories with --from")
	}
	if unheard := recovery.UnreachedMembers(tails, survey.Survivors(tails[0].ClusterID)); unheard != nil {
		text := fmt.Sprintf("acknowledged writes may be missing, because fewer than a majority of the voters were read: %s", nodeNames(unheard))
		if r.choice != "" && !r.incomplete {
			return nil, fmt.Errorf("%s; start them, specify them with --from, or continue with --incomplete", text)
		}
		r.printWarning("%s", text)
	}
	return reconcile.Open(ctx, survey.Client(), recovery.NewestTail(tails), survey.Reserved)
}

func (r *reconcileCmd) printWarning(format string, args ...any) {
	fmt.Fprintf(r.env.stderr, "scribe: WARNING: %s\n", humanize.Line(fmt.Sprintf(format, args...)))
}
