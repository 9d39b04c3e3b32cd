package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/books"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

var (
	errUnbalanced = errors.New("the transfers do not explain the balances")
	errNoAccounts = errors.New("no account has this prefix in the period; check --accounts")
)

// booksCmd implements scribe books.
type booksCmd struct {
	out    *printer
	reader *periodReader
	opts   books.Options
}

func newBooksCommand(run *runner, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "books --accounts PREFIX --records PREFIX",
		Short: "Prove a trial balance, and find changes without a transfer",
		Long: `Books proves that each balance at the end of a period equals its opening balance
plus its applied transfers. A transfer counts only if the adds in its record sum
to 0, match the entries that follow the record, and have kept their bounds.

The command names every other change of a balance, with its writer, and prints
the trial balance. It exits with 1 after a finding, or if an account cannot be
read. That is not a failed verification: the ledger has recorded what was done.

A record that was deleted or overwritten lets its id pay twice. The command warns
of that on standard error, and of accounts whose total does not open at 0.
Warnings do not change the exit status.

` + periodTrustHelp,
		Example: `  scribe pay transfers/1 accounts/bank accounts/ann 100
  scribe books --accounts accounts/ --records transfers/
  scribe books --accounts accounts/ --accounts holds/ --records transfers/ --from-time 2026-03-01 --json`,
		Args: cobra.NoArgs,
	}
	bc := &booksCmd{out: out, reader: newPeriodReader(cmd, run)}
	cmd.Flags().StringArrayVar(&bc.opts.Accounts, "accounts", nil, "`PREFIX` of the accounts (repeatable)")
	cmd.Flags().StringArrayVar(&bc.opts.Records, "records", nil, "`PREFIX` of the transfers' records (repeatable)")
	return run.withClientOrArchive(cmd, bc.run)
}

func (bc *booksCmd) run(ctx context.Context, c *client.Client, _ []string) (err error) {
	o := bc.opts
	if len(o.Accounts) == 0 || len(o.Records) == 0 || slices.Contains(slices.Concat(o.Accounts, o.Records), "") {
		return &usageError{"--accounts and --records each require a prefix that is not empty"}
	}
	o.Period, err = bc.reader.begin(ctx, c)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(bc.out.stdout) // Flush reports the first error of any write.
	defer out.Flush()                     // for the findings before a failure
	o.Report = func(f books.Finding) { bc.printFinding(out, f) }
	result, err := books.Check(ctx, c, o)
	if err != nil {
		return err
	}
	if _, err := bc.reader.trust.remember(ctx, c); err != nil {
		return err
	}
	if bc.out.json {
		encodeTrialBalance(out, result)
	} else {
		printTrialBalance(out, result)
	}
	if err := out.Flush(); err != nil {
		return err
	}
	bc.reader.noteEnd(result.MayLackEnd)
	bc.out.noteSigned(client.Proven{Signed: result.IsSigned})
	bc.noteEmptyPrefixes(result)
	return verdictOfBooks(result)
}

// noteEmptyPrefixes warns about prefixes that may be mistyped, unless the command fails anyway.
func (bc *booksCmd) noteEmptyPrefixes(b *books.TrialBalance) {
	if verdictOfBooks(b) != nil {
		return
	}
	for _, prefix := range bc.opts.Accounts {
		if !slices.ContainsFunc(b.Accounts, func(a *books.Account) bool { return strings.HasPrefix(a.Key, prefix) }) {
			bc.reader.trust.warn("no account has the prefix %s in the period", humanize.Key(prefix))
		}
	}
}

// verdictOfBooks returns nil if the books are proven.
func verdictOfBooks(b *books.TrialBalance) error {
	const incomplete = "the result is incomplete, because some keys were not read"
	findings := humanize.Count(int(b.Findings), "finding", "findings")
	switch {
	case b.Findings > 0 && !b.IsComplete:
		return fmt.Errorf("%w: %s; %s", errUnbalanced, findings, incomplete)
	case b.Findings > 0:
		return fmt.Errorf("%w: %s", errUnbalanced, findings)
	case !b.IsComplete:
		return errors.New(incomplete + "; name every prefix with --accounts, and use an access key that reads them all")
	case len(b.Accounts) == 0:
		return errNoAccounts // A mistyped prefix must not pass a nightly check.
	}
	return nil
}

// describeFinding returns the text of a finding, without its kind.
func describeFinding(f books.Finding) string {
	text := f.Problem
	if f.Key != "" {
		text = humanize.Key(f.Key) + ": " + text
	}
	if s := f.Source; s != nil {
		text += fmt.Sprintf(" (seq %d, %s, writer %s)", s.Seq, formatBookTime(s.Time), humanize.Key(humanize.OrDash(s.Writer)))
	}
	return text
}

func (bc *booksCmd) printFinding(out io.Writer, f books.Finding) {
	switch {
	case f.Kind == books.Warning:
		bc.reader.trust.warn("%s", describeFinding(f))
	case bc.out.json:
		encodeFinding(out, f)
	default:
		fmt.Fprintf(out, "%s  %s\n", f.Kind, describeFinding(f))
	}
}

func encodeFinding(out io.Writer, f books.Finding) {
	doc := struct {
		Kind books.Kind `json:"kind"`
		humanize.JSONKey
		Problem string  `json:"problem"`
		Amount  string  `json:"amount,omitempty"`
		Seq     *uint64 `json:"seq,omitempty"`
		Time    string  `json:"time,omitempty"`
		Writer  string  `json:"writer,omitempty"`
	}{Kind: f.Kind, JSONKey: humanize.KeyJSON(f.Key), Problem: f.Problem, Amount: formatAmount(f.Amount)}
	if s := f.Source; s != nil {
		doc.Seq, doc.Time, doc.Writer = &s.Seq, formatBookTime(s.Time), s.Writer
	}
	_ = json.NewEncoder(out).Encode(doc)
}

// accountColumns are the amounts of a books.Account.
type accountColumns struct {
	Opening string `json:"opening"`
	Debits  string `json:"debits"`
	Credits string `json:"credits"`
	Other   string `json:"other"`
	Closing string `json:"closing"`
}

func columnsOfAccount(a *books.Account) accountColumns {
	return accountColumns{a.Opening.String(), a.Debits.String(), a.Credits.String(), a.Other.String(), a.Closing.String()}
}

func printTrialBalance(out io.Writer, b *books.TrialBalance) {
	printLine := func(c accountColumns, name string) {
		fmt.Fprintf(out, "%12s  %12s  %12s  %12s  %12s  %s\n", c.Opening, c.Debits, c.Credits, c.Other, c.Closing, name)
	}
	printLine(accountColumns{"OPENING", "DEBITS", "CREDITS", "OTHER", "CLOSING"}, "ACCOUNT")
	for _, a := range b.Accounts {
		printLine(columnsOfAccount(a), humanize.Key(a.Key))
	}
	printLine(columnsOfAccount(b.Total()), fmt.Sprintf("total of %s and %s",
		humanize.Count(len(b.Accounts), "account", "accounts"), humanize.Count(int(b.Transfers), "transfer", "transfers")))
	if verdictOfBooks(b) == nil {
		fmt.Fprintln(out, "OK: each balance equals its opening balance plus its applied transfers")
	}
}

func encodeTrialBalance(out io.Writer, b *books.TrialBalance) {
	encoder := json.NewEncoder(out)
	for _, a := range b.Accounts {
		_ = encoder.Encode(struct {
			Kind string `json:"kind"`
			humanize.JSONKey
			accountColumns
		}{"account", humanize.KeyJSON(a.Key), columnsOfAccount(a)})
	}
	_ = encoder.Encode(struct {
		Kind string `json:"kind"`
		accountColumns
		Accounts     int    `json:"accounts"`
		Transfers    uint64 `json:"transfers"`
		Findings     uint64 `json:"findings"`
		Complete     bool   `json:"complete"`
		Completeness string `json:"completeness"`
		FirstSeq     uint64 `json:"first_seq"`
		EndSeq       uint64 `json:"end_seq"`
	}{"total", columnsOfAccount(b.Total()), len(b.Accounts), b.Transfers, b.Findings, b.IsComplete,
		calljson.CompletenessOf(b.IsSigned), b.FirstSeq, b.EndSeq})
}
