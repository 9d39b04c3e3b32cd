package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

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
	prompt              *prompter
	out                 *printer
	from                []string
	choice              reconcile.Choice
	limit               uint
	yes, incomplete     bool
	ignoresUnknownReads bool
}

func newReconcileCommand(run *runner, env *environment, conn *connector, prompt *prompter, out *printer) *cobra.Command {
	r := &reconcileCmd{prompt: prompt, out: out, fencedDialer: fencedDialer{env: env, conn: conn}}
	cmd := &cobra.Command{
		Use:   "reconcile",
		Short: "Show and optionally append the writes that only a lost region had",
		Long: `Reconcile fetches the unreplicated writes (the tail) from the members that a
failover left behind, and shows the most recent tail next to what has been
written since. It changes nothing unless --append is given:
  all        append every write, even over newer versions, which stay in history,
             but never over a changed balance
  unchanged  append only the writes whose key has no newer version, and a
             transaction only if what it read is unchanged too
  none       append nothing, but record the decision

Each appended write is followed by entries that record its origin. A batch is
appended atomically or not at all. No write is appended twice, so the command is
safe to repeat, and a write that its client has retried is skipped. After several
failovers, their tails are processed oldest first. Access key changes are
reported but never appended. The command requires an access key with the admin
role.`,
		Example: `  scribe reconcile
  scribe reconcile --append unchanged
  scribe reconcile --from /mnt/node-1 --from node-2.tail --append all --yes`,
		Args: cobra.NoArgs,
	}
	r.addFlags(cmd)
	r.addLocationFlag(cmd)
	flags := cmd.Flags()
	flags.StringArrayVar(&r.from, "from", nil,
		"URL of a fenced member, data directory of a stopped member, or tail file (repeatable; "+
			"default all lost members)")
	flags.StringVar((*string)(&r.choice), "append", "", "`CHOICE` of writes to append: all, unchanged or none")
	flags.UintVar(&r.limit, "limit", 50, "show at most `N` writes per state; 0 and --json show all")
	flags.BoolVar(&r.incomplete, "incomplete", false, "append even if too few members were read to have every acknowledged write")
	flags.BoolVar(&r.ignoresUnknownReads, "ignore-unknown-reads", false,
		"treat uncertain writes, which may be transactions, as if they had read nothing")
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
	var tails []recovery.FoundTail
	for _, name := range r.from {
		stored, err := r.openSource(ctx, name, survey.Ledger.ClusterID)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		defer stored.Close()
		found, err := recovery.SeekTails(ctx, stored.Source, survey.Ledger, *cmp.Or(stored.From, &survey.Ledger.Size))
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		tails = append(tails, found)
	}
	clusters := survey.GroupTails(tails)
	if len(r.from) == 0 {
		clusters = survey.FindTails(ctx)
	}
	if err := r.reportUnread(ctx, survey.Client(), clusters); err != nil {
		return err
	}
	return reconcile.ForEach(ctx, survey.Client(), failback.NewestTails(clusters), survey.Reserved, func(t *reconcile.Tail) error {
		t.IgnoresUnknownReads = r.ignoresUnknownReads
		return r.reconcileTail(ctx, survey, t)
	})
}

// reportUnread warns of every member and failover that was not read. It returns an error if the
// operator must accept those omissions with --incomplete, or if there is no tail at all.
func (r *reconcileCmd) reportUnread(ctx context.Context, c *client.Client, clusters []*failback.FormerCluster) error {
	var gaps []string
	hasTail := false
	for _, former := range clusters {
		for _, err := range former.Errors {
			r.printWarning("%v", err)
		}
		hasTail = hasTail || len(former.Tails) > 0
		unread := former.Unread()
		if unread == nil {
			continue
		}
		text := "acknowledged writes may be missing, because fewer than a majority of the voters were read: " + humanize.Nodes(unread)
		if len(former.Tails) == 0 {
			if d, err := reconcile.LoadDecision(ctx, c, former.ID); err != nil {
				return err
			} else if d != nil && d.Done {
				continue
			}
			text = fmt.Sprintf("the failover of %s is not reconciled, and acknowledged writes may be missing, because none of its lost voters was read: %s",
				former.Failover.Time.Format(time.RFC3339), humanize.Nodes(unread))
		}
		// With --from, the operator has chosen which failovers to reconcile.
		if r.choice != "" && !r.incomplete && (len(former.Tails) > 0 || len(r.from) == 0) {
			gaps = append(gaps, text)
		} else {
			r.printWarning("%s", text)
		}
	}
	switch {
	case !hasTail:
		return errors.New("no lost member returned its tail; start them, name their new addresses with --at, or specify their data directories with --from")
	case len(gaps) > 0:
		return fmt.Errorf("%s; start them, specify them with --at or --from, or continue with --incomplete", strings.Join(gaps, "; "))
	}
	return nil
}

// reconcileTail shows one tail and, after confirmation, appends the chosen writes.
func (r *reconcileCmd) reconcileTail(ctx context.Context, survey *failback.Survey, t *reconcile.Tail) error {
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

func (r *reconcileCmd) printWarning(format string, args ...any) {
	fmt.Fprintf(r.env.stderr, "scribe: WARNING: %s\n", humanize.Line(fmt.Sprintf(format, args...)))
}
