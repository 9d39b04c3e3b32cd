package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
)

// termsCmd implements scribe accounts limit, freeze, unfreeze and close.
type termsCmd struct {
	run   *runner
	env   *environment
	out   *printer
	exit  *exitPolicy
	trust trustFlags
}

// A termsChange changes the terms of the account with a key.
type termsChange func(c *client.Client, ctx context.Context, key string) (client.Account, error)

func newLimitCommand(tc *termsCmd) *cobra.Command {
	var limits client.AccountLimits
	cmd := &cobra.Command{
		Use:   "limit ACCOUNT",
		Short: "Give an account its own minimum or maximum",
		Long: `Limit replaces the book's bounds for one account, as for an overdraft. A BOUND is an
integer, "none" to lift the book's bound, or "rules" to return to it. The other
bound and a freeze stay as they are. A new account starts at 0.`,
		Example: `  scribe accounts limit wallets/ann --min -50000
  scribe accounts limit wallets/ann --min rules`,
	}
	cmd.Flags().StringVar(&limits.Min, "min", "", "decline a debit that leaves less than this `BOUND`")
	cmd.Flags().StringVar(&limits.Max, "max", "", "decline a credit that leaves more than this `BOUND`")

	return tc.complete(cmd, func(c *client.Client, ctx context.Context, key string) (client.Account, error) {
		request := terms.Request{Min: terms.BoundText(limits.Min), Max: terms.BoundText(limits.Max)}
		if request == (terms.Request{}) {
			return client.Account{}, &usageError{"limit requires --min or --max"}
		}
		if _, err := request.Change(); err != nil {
			return client.Account{}, &usageError{err.Error()}
		}
		return c.LimitAccount(ctx, key, limits)
	})
}

func newFreezeCommand(tc *termsCmd) *cobra.Command {
	return tc.complete(&cobra.Command{
		Use:   "freeze ACCOUNT",
		Short: "Decline the debits of an account",
		Long: `Freeze makes the ledger decline every debit and reservation of an account, unless it
is forced. Credits continue, and money that is already held can be captured.`,
		Example: `  scribe accounts freeze wallets/ann`,
	}, (*client.Client).FreezeAccount)
}

func newUnfreezeCommand(tc *termsCmd) *cobra.Command {
	var reopens bool
	cmd := &cobra.Command{
		Use:     "unfreeze ACCOUNT",
		Short:   "Accept the debits of a frozen account again",
		Long:    `Unfreeze ends a freeze. The payments that it has declined stay declined.`,
		Example: `  scribe accounts unfreeze wallets/ann`,
	}
	cmd.Flags().BoolVar(&reopens, "reopen", false, "also open the account if it is closed")

	return tc.complete(cmd, func(c *client.Client, ctx context.Context, key string) (client.Account, error) {
		if reopens {
			return c.ReopenAccount(ctx, key)
		}
		return c.UnfreezeAccount(ctx, key)
	})
}

func newCloseCommand(tc *termsCmd) *cobra.Command {
	return tc.complete(&cobra.Command{
		Use:   "close ACCOUNT",
		Short: "Decline all payments of an account without money",
		Long: `Close makes the ledger decline every debit and credit of an account. Its balance and
its held amount must be 0. To undo it, run scribe accounts unfreeze --reopen.`,
		Example: `  scribe accounts close wallets/ann`,
	}, (*client.Client).CloseAccount)
}

// complete makes cmd apply a change to the account in its argument, and print the new terms.
func (tc *termsCmd) complete(cmd *cobra.Command, change termsChange) *cobra.Command {
	cmd.Args = cobra.ExactArgs(1)
	tc.trust.addFlags(cmd)

	return tc.run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		tc.exit.writes = true
		if err := tc.trust.apply(tc.env, tc.exit, c); err != nil {
			return err
		}

		account, err := change(c, ctx, args[0])
		if err != nil {
			return err
		}
		return tc.out.printResult(calljson.ToAccount(args[0], &account), "%s  %s  balance %v%s",
			account.Terms.State, humanize.Key(args[0]), account.Balance, describeOwnBounds(account.Terms))
	})
}

func describeOwnBounds(t client.AccountTerms) (text string) {
	if t.Min != "" {
		text += "  min " + humanize.Line(t.Min)
	}
	if t.Max != "" {
		text += "  max " + humanize.Line(t.Max)
	}
	return text
}
