package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/books"
)

var (
	errUnbalanced = errors.New("the books are not in order")
	errNoAccounts = errors.New("no account has this prefix in the period; check --accounts")
)

// booksCmd implements scribe books.
type booksCmd struct {
	out    *printer
	reader *periodReader
	opts   books.Options

	unaccepted []string // the seqs of the first findings that fail the command
}

// maxSuggestedSeqs limits the findings that the error offers to accept.
const maxSuggestedSeqs = 20

func newBooksCommand(run *runner, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "books --accounts PREFIX --records PREFIX",
		Short: "Prove a trial balance, and find changes without a transfer",
		Long: `Books proves that each balance at the end of a period equals its opening balance
plus its applied transfers. A transfer counts only if the adds in its record sum
to 0, match the entries that follow the record, and have kept their bounds.

The command names every other change of a balance, with its writer, and every
record that was deleted or overwritten, which lets its id pay twice. It prints
the trial balance, and exits with 1 after a finding, or if it could not read
everything. That is not a failed verification: the ledger has recorded what was
done.

A finding stays in the ledger. Once you have dealt with it, pass its seq to
--accept. It is then still printed, and any other finding still fails.

` + periodTrustHelp,
		Example: `  scribe pay transfers/1 accounts/bank accounts/ann 100
  scribe books --accounts accounts/ --records transfers/
  scribe books --accounts accounts/ --accounts holds/ --records transfers/ --from-time 2026-03-01 --json`,
		Args: cobra.NoArgs,
	}
	bc := &booksCmd{out: out, reader: newPeriodReader(cmd, run)}
	cmd.Flags().StringArrayVar(&bc.opts.Accounts, "accounts", nil, "`PREFIX` of the accounts (repeatable)")
	cmd.Flags().StringArrayVar(&bc.opts.Records, "records", nil, "`PREFIX` of the transfers' records (repeatable)")
	cmd.Flags().Func("accept", "accept the findings of the entries with these comma-separated `SEQS` (repeatable)", bc.addAccepted)
	return run.withClientOrArchive(cmd, bc.run)
}

func (bc *booksCmd) addAccepted(list string) error {
	for item := range strings.SplitSeq(list, ",") {
		seq, err := strconv.ParseUint(strings.TrimSpace(item), 10, 64)
		if err != nil {
			return errors.New("expected the seqs that the findings show, such as 17,42")
		}
		bc.opts.Accepted = append(bc.opts.Accepted, seq)
	}
	return nil
}

func (bc *booksCmd) run(ctx context.Context, c *client.Client, _ []string) (err error) {
	o := bc.opts
	if len(o.Accounts) == 0 || len(o.Records) == 0 {
		return &usageError{"--accounts and --records are both required"}
	}
	o.Period, err = bc.reader.begin(ctx, c)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(bc.out.stdout) // Flush reports the first error of any write.
	defer out.Flush()                     // for the findings before a failure
	o.Report = func(f books.Finding) {
		bc.printFinding(out, f)
		bc.rememberUnaccepted(f)
	}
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
	bc.reader.noteEnd(result.End)
	bc.out.noteSigned(client.Proven{Signed: result.IsSigned})
	bc.noteEmptyPrefixes(result)
	err = verdictOfBooks(result)
	if result.Findings > 0 {
		return fmt.Errorf("%w; once you have dealt with a finding, accept it by its seq, as in --accept %s",
			err, strings.Join(bc.unaccepted, ","))
	}
	return err
}

func (bc *booksCmd) rememberUnaccepted(f books.Finding) {
	if !f.IsFault() || f.IsAccepted || len(bc.unaccepted) == maxSuggestedSeqs {
		return
	}
	seq := strconv.FormatUint(f.Source.Seq, 10)
	if !slices.Contains(bc.unaccepted, seq) {
		bc.unaccepted = append(bc.unaccepted, seq)
	}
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
		return errors.New(incomplete + "; see the unreadable lines, name every prefix with --accounts, " +
			"and use an access key that reads them all")
	case b.LacksEntries:
		return errLedgerTimeAhead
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
	case f.IsAccepted:
		fmt.Fprintf(out, "accepted %s  %s\n", f.Kind, describeFinding(f))
	default:
		fmt.Fprintf(out, "%s  %s\n", f.Kind, describeFinding(f))
	}
}

func encodeFinding(out io.Writer, f books.Finding) {
	doc := struct {
		Kind books.Kind `json:"kind"`
		humanize.JSONKey
		Problem  string  `json:"problem"`
		Amount   string  `json:"amount,omitempty"`
		Seq      *uint64 `json:"seq,omitempty"`
		Time     string  `json:"time,omitempty"`
		Writer   string  `json:"writer,omitempty"`
		Accepted bool    `json:"accepted,omitempty"`
	}{Kind: f.Kind, JSONKey: humanize.KeyJSON(f.Key), Problem: f.Problem, Amount: formatAmount(f.Amount), Accepted: f.IsAccepted}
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
	if verdictOfBooks(b) != nil {
		return
	}
	exception := ""
	if b.Accepted > 0 {
		exception = ", apart from " + humanize.Count(int(b.Accepted), "accepted finding", "accepted findings")
	}
	fmt.Fprintf(out, "OK: each balance equals its opening balance plus its applied transfers%s\n", exception)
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
		Accepted     uint64 `json:"accepted,omitempty"`
		Complete     bool   `json:"complete"`
		Completeness string `json:"completeness"`
		FirstSeq     uint64 `json:"first_seq"`
		EndSeq       uint64 `json:"end_seq"`
	}{"total", columnsOfAccount(b.Total()), len(b.Accounts), b.Transfers, b.Findings, b.Accepted, b.IsComplete && !b.LacksEntries,
		calljson.CompletenessOf(b.IsSigned), b.FirstSeq, b.EndSeq})
}
