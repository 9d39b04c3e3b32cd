package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
)

func newAccountsCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "accounts",
		Short: "Declare the rules of accounts, and limit, freeze or close one",
		Long: `Accounts manages books. A book is a prefix of transfer records, and its accounts
with their units and bounds. The ledger accepts a change of those keys only as a
transfer that sums to 0 in each unit and keeps the bounds, also from an admin.
Each account can also have terms: its own bounds, and a state.`,
		Example: `  scribe accounts set rules.json
  scribe accounts show
  scribe accounts freeze wallets/ann`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newAccountsSetCommand(run, env, out), newAccountsShowCommand(run, out), newAccountsDropCommand(run, out))

	newChange := func() *termsCmd { return &termsCmd{run: run, env: env, out: out, exit: exit} }
	cmd.AddCommand(newLimitCommand(newChange()), newFreezeCommand(newChange()), newUnfreezeCommand(newChange()), newCloseCommand(newChange()))
	return cmd
}

func newAccountsSetCommand(run *runner, env *environment, out *printer) *cobra.Command {
	var partialPrefix bool
	cmd := &cobra.Command{
		Use:   "set FILE | -",
		Short: "Declare a book, or change its rules",
		Long: `Set declares the book in FILE or standard input, which is a JSON object:

  {"records": "transfers/", "accounts": [
    {"prefix": "wallets/", "suffix": "/eur", "unit": "EUR", "scale": 2},
    {"prefix": "wallets/", "min": "0"},
    {"prefix": "wallets/bank/", "min": "none"}]}

With that scale, reports print 1250 as 12.50 EUR. Input is always an integer.

An account takes each bound from the matching line with the longest prefix, and
then the longest suffix. The existing balances become the opening state, and the
command prints their totals. A later version can change bounds and add accounts.
To keep two changes from undoing each other, edit the output of scribe accounts
show: set fails if the rules have changed since that document's version.

The lists "terms_by" and "force_by" name the access keys, besides admins, that may
change an account's terms and force a debit. The node decides a new book: it applies
the bounds and the terms. Add "decided_by": "node" to convert an older book.`,
		Example: `  scribe accounts set rules.json`,
		Args:    cobra.ExactArgs(1),
	}
	addPartialPrefixFlag(cmd, &partialPrefix)
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		rules, err := readAccountRules(env, args[0])
		if err != nil {
			return err
		}

		rules.PartialPrefix = rules.PartialPrefix || partialPrefix
		totals, err := c.SetAccountRules(ctx, rules)
		if err != nil {
			return err
		}

		lines := []string{"set the rules of " + humanize.Key(rules.Records)}
		for _, t := range totals {
			lines = append(lines, describeUnitTotal(t))
		}
		return out.printResult(map[string]any{"records": rules.Records, "totals": totals}, "%s", strings.Join(lines, "\n"))
	})
}

// readAccountRules parses a document as the node does, so that the client's type drops no mistyped field.
func readAccountRules(env *environment, name string) (rules client.AccountRules, _ error) {
	var text []byte
	err := env.withTextStream(name, func(r io.Reader) (err error) {
		text, err = io.ReadAll(io.LimitReader(r, accounts.MaxDocumentBytes+1))
		return err
	})
	if err != nil {
		return rules, fmt.Errorf("cannot read %s: %w", name, err)
	}

	request, err := accounts.ParseRequest(text)
	if err != nil {
		return rules, err
	}
	err = json.Unmarshal(request.Encode(), &rules)

	// The stored form omits these, and an empty list, which differs from an absent one.
	rules.PartialPrefix, rules.Version = request.PartialPrefix, request.BaseVersion()
	rules.TermsBy, rules.ForceBy = request.TermsBy, request.ForceBy
	return rules, err
}

func describeUnitTotal(t client.UnitTotal) string {
	text := fmt.Sprintf("%s: %s with a total of %s", humanize.Line(t.Unit), humanize.Count(int(t.Accounts), "account", "accounts"), t.Sum)
	if t.OutOfBounds > 0 {
		text += fmt.Sprintf(", and %d outside their bounds", t.OutOfBounds)
	}
	if t.WithTerms > 0 {
		text += fmt.Sprintf(", and %d with terms of their own", t.WithTerms)
	}
	return text
}

func newAccountsShowCommand(run *runner, out *printer) *cobra.Command {
	return run.withClientOrArchive(&cobra.Command{
		Use:     "show [RECORDS]",
		Aliases: []string{"list", "ls"},
		Short:   "Print the rules of the books",
		Long: `Show prints the rules of every book, or of the one with the prefix RECORDS. Set
reads one book in this form. The list is not proven. To prove a book's rules, read
the key RECORDS+rules with scribe get.`,
		Example: `  scribe accounts show
  scribe accounts show transfers/ > rules.json`,
		Args: cobra.MaximumNArgs(1),
	}, func(ctx context.Context, c *client.Client, args []string) error {
		list, err := c.Books(ctx)
		if err != nil {
			return err
		}

		books := list.Rules
		if len(args) > 0 {
			books = slices.DeleteFunc(books, func(b client.AccountRules) bool { return b.Records != args[0] })
		}
		if len(args) > 0 && len(books) == 0 {
			return fmt.Errorf("no book has the records prefix %s; see scribe accounts show", humanize.Key(args[0]))
		}
		if len(books) == 0 && !out.json {
			fmt.Fprintln(out.stderr, "scribe: the ledger has no book that this access key can read; see scribe accounts set --help")
		}

		for _, b := range books {
			text, _ := json.MarshalIndent(b, "", "  ") // Strings always encode.
			if err := out.printResult(b, "%s", text); err != nil {
				return err
			}
			if b.DecidedBy == "" {
				fmt.Fprintf(out.stderr, "scribe: the node does not decide the book %s, so each debit must state its minimum, and "+
					`accounts have no terms; to convert it, add "decided_by": "node" to its rules`+"\n", humanize.Key(b.Records))
			}
		}
		return nil
	})
}

func newAccountsDropCommand(run *runner, out *printer) *cobra.Command {
	return run.withClient(&cobra.Command{
		Use:   "drop RECORDS",
		Short: "End the rules of a book",
		Long: `Drop ends the rules of the book with the prefix RECORDS, and leaves its keys as
they are. Any writer can then change those balances, even a frozen one, and scribe
books fails for a period that spans the drop. It is refused while a hold is open or
transfers keep arriving. Use it to remove accounts or to change a unit, and then set
the new rules, under which the accounts' terms apply again.`,
		Example: `  scribe accounts drop transfers/`,
		Args:    cobra.ExactArgs(1),
	}, func(ctx context.Context, c *client.Client, args []string) error {
		if err := c.DropAccountRules(ctx, args[0]); err != nil {
			return err
		}
		return out.printResult(map[string]string{"records": args[0]}, "dropped the rules of %s", humanize.Key(args[0]))
	})
}
