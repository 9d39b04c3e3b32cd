package main

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
)

// addCmd implements scribe add.
type addCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	amount, min, max     calljson.Integer
	idempotencyKey       string
	ifMatch, ifNoneMatch string
	trust                trustFlags
}

func newAddCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	ac := &addCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "add KEY AMOUNT",
		Short: "Add to the integer that a key holds",
		Long: `Add atomically adds AMOUNT, which may be negative, to the decimal integer that
KEY holds, and prints the receipt with the new balance. A key without a live
version counts as 0. Numbers are signed integers of up to 128 bits.

If the new balance would be below --min or above --max, the command fails and
appends nothing. To move an amount between keys, use scribe pay.

` + provenWriteHelp,
		Example: `  scribe add credits/alice 100
  scribe add credits/alice -30 --min 0`,
		Args: cobra.ExactArgs(2),
	}
	cmd.Flags().Var(&ac.min, "min", "fail if the new balance would be below `N`")
	cmd.Flags().Var(&ac.max, "max", "fail if the new balance would be above `N`")
	cmd.Flags().StringVar(&ac.idempotencyKey, "idempotency-key", "",
		"idempotency key, for safely retrying a write whose outcome is unknown")
	addConditionFlags(cmd, &ac.ifMatch, &ac.ifNoneMatch)
	ac.trust.addFlags(cmd)
	return run.withClient(cmd, ac.run)
}

func (ac *addCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	ac.exit.writes = true
	if err := ac.amount.Set(args[1]); err != nil {
		return &usageError{"AMOUNT is " + err.Error()}
	}
	o := client.AddOptions{Min: ac.min.Int, Max: ac.max.Int, IdempotencyKey: ac.idempotencyKey}
	if o.If, err = parseCondition(ac.ifMatch, ac.ifNoneMatch); err != nil {
		return err
	}
	if err := ac.trust.apply(ac.env, ac.exit, c); err != nil {
		return err
	}
	_, r, err := c.Add(ctx, args[0], ac.amount.Int, o)
	if err != nil {
		return err
	}
	return ac.out.printBatchReceipt(r)
}

// describeBalances returns the end of a receipt's line.
func describeBalances(b client.Balances) string {
	switch {
	case b == "":
		return ""
	case strings.Contains(string(b), " "):
		return "  balances " + string(b)
	}
	return "  balance " + string(b)
}
