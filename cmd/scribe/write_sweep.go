package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
)

func newSweepCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	pc := &payCmd{env: env, out: out, exit: exit}
	var upTo calljson.Integer
	cmd := &cobra.Command{
		Use:   "sweep KEY FROM TO",
		Short: "Pay out what an account has, once for each id",
		Long: `Sweep transfers what the account FROM has available to the account TO. It leaves a
positive minimum, and never overdraws. The outcomes are those of scribe pay, and the
line states the amount. A sweep of an empty account moves 0, and uses up its KEY.`,
		Example: `  scribe sweep transfers/payout-1 accounts/shop accounts/bank --up-to 500000`,
		Args:    cobra.ExactArgs(3),
	}
	cmd.Flags().Var(&upTo, "up-to", "transfer at most `N`")
	pc.addDataFlags(cmd)
	pc.trust.addFlags(cmd)
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		t, err := pc.newTransfer(args[0], nil)
		if err != nil {
			return err
		}

		t.Sweep = &client.Sweep{From: args[1], To: args[2], UpTo: upTo.Int}
		return pc.submit(ctx, c, &transferList{Transfers: []client.Transfer{t}})
	})
}
