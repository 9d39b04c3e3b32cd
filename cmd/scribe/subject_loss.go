package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

const missingKeysRemedy = "run scribe subject restore with a newer backup; only if no copy exists, run scribe subject record-loss"

func newRecordLossCommand(run *runner, prompt *prompter, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "record-loss",
		Short: "Give up the subject keys that no backup has",
		Long: `Record-loss finds the keys that values need and that the key store lacks, and
records in the ledger that they are lost. Their values are then listed as lost,
and export, backup and health no longer report them. They are not erased, because
a copy of a key may exist somewhere. Try scribe subject restore first.

If the key store is empty, or no master key opens it, the command gives up all
keys and starts a new keyring under the current master key. That cannot be undone,
so check first that the store is mounted and the settings are right. Subjects then
get new ids, so place their legal holds again.`,
		Example: subjectExample + "  scribe subject record-loss --dry-run\n  scribe subject record-loss --yes",
		Args:    cobra.NoArgs,
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	dryRun := cmd.Flags().Bool("dry-run", false, "show what would be given up, and change nothing")
	return run.withClientOptions(cmd, longRunningOptions(), func(ctx context.Context, c *client.Client, _ []string) error {
		loss, err := c.RecordKeyLoss(ctx, client.KeyLossOptions{DryRun: *dryRun || !*yes, WholeStore: true})
		switch {
		case err != nil:
			return err
		case loss == client.KeyLoss{}:
			return out.printResult(loss, "no key is missing")
		case *dryRun:
			return out.printResult(loss, "would give up %s", describeLoss(loss))
		case !*yes:
			if err := prompt.confirmChange(false, "gives up "+describeLoss(loss)); err != nil {
				return err
			}
			if loss, err = c.RecordKeyLoss(ctx, client.KeyLossOptions{WholeStore: loss.WholeStore}); err != nil {
				return err
			}
		}
		if loss.WholeStore {
			fmt.Fprintln(out.stderr, "scribe: subjects now get new ids; place their legal holds again, and back up to a new location")
		}
		return out.printResult(loss, "recorded the loss of %s", describeLoss(loss))
	})
}

func describeLoss(loss client.KeyLoss) string {
	keys := humanize.Count(loss.Keys, "subject key", "subject keys")
	if loss.WholeStore {
		return "the whole key store, with " + keys
	}
	return keys
}

// missingValues counts the listed values whose key is missing, unless its loss is recorded.
type missingValues int

func (n *missingValues) add(isMissing, isLost bool) {
	if isMissing && !isLost {
		*n++
	}
}

// check returns an error if the output lacks values.
func (n missingValues) check() error {
	if n == 0 {
		return nil
	}
	return fmt.Errorf("the output lacks %s, because subject keys are missing; %s", humanize.Count(int(n), "value", "values"), missingKeysRemedy)
}
