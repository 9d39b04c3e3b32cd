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
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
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
	table  tableFlags

	isPosted   bool
	unaccepted []string // the seqs of the first findings that fail the command
}

// maxSuggestedSeqs limits the findings that the error offers to accept.
const maxSuggestedSeqs = 20

func newBooksCommand(run *runner, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "books",
		Short: "Prove a trial balance, and find changes without a transfer",
		Long: `Books proves that each balance at the end of a period equals its opening balance
plus its applied transfers. A transfer counts only if the adds in its record sum
to 0, match the entries that follow the record, and have kept their bounds.

Without flags, it checks every book that has account rules, from their declaration
on. It shows the posted amounts, in which a hold counts once it is captured, with
a subtotal for each prefix of the rules and a total for each unit. It warns of
overdue holds. --records selects a book. For keys without rules, give both
--accounts and --records. The command needs no personal data and no master key.

JSON and CSV have a line for each key, whose debits and credits include holds.
With --posted, they have the lines of the terminal and of a workbook instead.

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
  scribe books --accounts accounts/ --records transfers/ --from-time 2026-03-01 --csv --posted`,
		Args: cobra.NoArgs,
	}
	bc := &booksCmd{out: out, reader: newPeriodReader(cmd, run)}
	cmd.Flags().StringArrayVar(&bc.opts.Accounts, "accounts", nil, "`PREFIX` of accounts that have no rules (repeatable)")
	cmd.Flags().StringArrayVar(&bc.opts.Records, "records", nil, "`PREFIX` of the transfers' records (repeatable)")
	cmd.Flags().Func("accept", "accept the findings of the entries with these comma-separated `SEQS` (repeatable)", bc.addAccepted)
	cmd.Flags().BoolVar(&bc.isPosted, "posted", false, "in JSON and CSV, show the posted amounts and the subtotals")
	bc.table.addFlags(cmd, "write the trial balance to `FILE`, which ends in .csv, .tsv or .xlsx")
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
	if len(o.Accounts) > 0 && len(o.Records) == 0 {
		return &usageError{"--accounts requires --records; omit both to check the books that have account rules"}
	}
	if err := bc.table.resolve(bc.out.json); err != nil {
		return err
	}
	if bc.table.output != "" && !bc.table.isTable() {
		return &usageError{"name the output .csv, .tsv or .xlsx"}
	}
	o.Period, err = bc.reader.begin(ctx, c)
	if err != nil {
		return err
	}

	text := bc.out.stdout
	if bc.table.isTable() {
		text = bc.out.stderr // A table has no place for findings.
	}
	out := bufio.NewWriter(text) // Flush reports the first error of any write.
	defer out.Flush()            // for the findings before a failure
	o.Report = func(f books.Finding) {
		bc.printFinding(out, f)
		bc.rememberUnaccepted(f)
	}
	result, err := books.Check(ctx, c, o)
	if errors.Is(err, books.ErrNoRules) {
		return &usageError{err.Error() + "; declare one with scribe accounts set, or name the keys with --accounts and --records"}
	}
	if err != nil {
		return err
	}
	if _, err := bc.reader.trust.remember(ctx, c); err != nil {
		return err
	}
	if err := bc.printResult(out, result); err != nil {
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

func (bc *booksCmd) printResult(out *bufio.Writer, b *books.TrialBalance) error {
	isWorkbook := bc.table.file.Format == datafile.XLSX
	isForPeople := isWorkbook || (!bc.table.isTable() && !bc.out.json)
	view := newBalanceView(b, bc.isPosted || isForPeople)

	switch {
	case bc.table.isTable():
		err := bc.table.writeCells(bc.out, func(addRow func([]datafile.Cell) error) error { return view.addRows(addRow, isWorkbook) })
		if err != nil {
			return err
		}
		printVerdictOfBooks(out, b)
	case bc.out.json:
		view.encode(out)
	default:
		view.print(out)
		printVerdictOfBooks(out, b)
	}
	return out.Flush()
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
		if !slices.ContainsFunc(b.Accounts, func(a *books.BalanceLine) bool { return strings.HasPrefix(a.Key, prefix) }) {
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
	case len(b.Accounts) == 0 && !b.HasRules:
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
