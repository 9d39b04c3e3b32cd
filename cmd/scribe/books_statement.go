package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/books"
)

// statementCmd implements scribe statement.
type statementCmd struct {
	out    *printer
	reader *periodReader
	table  tableFlags

	auditor string
}

func newStatementCommand(run *runner, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "statement ACCOUNT",
		Short: "Print the verified statement of an account",
		Long: `Statement prints an account's opening balance, each change of a period with its
transfer and its writer, oldest first, and the closing balance. It prints nothing
until it has verified that no change is missing. If the account has had a hold,
it shows the available, held and posted amounts, and what each line of a hold does.

With -o FILE.html or FILE.json, it writes evidence that the account's owner can
check offline, as scribe evidence does. The file starts at the last version before
the period, which proves the opening balance and the first amount.

` + periodTrustHelp,
		Example: `  scribe pay transfers/1 accounts/bank accounts/ann 100
  scribe statement accounts/ann
  scribe statement accounts/ann --from-time 2026-03-01 --to-time 2026-04-01 --csv --bom
  scribe statement accounts/ann -o statement.html`,
		Args: cobra.ExactArgs(1),
	}
	sc := &statementCmd{out: out, reader: newPeriodReader(cmd, run)}
	sc.table.addFlags(cmd, "write to `FILE`: evidence for .html or .json, and a table for .csv, .tsv or .xlsx")
	cmd.Flags().StringVar(&sc.auditor, "auditor", "", "in evidence, wait for the auditor with the public `KEY_OR_FILE`, and include its confirmation")
	return run.withClient(cmd, sc.run)
}

func (sc *statementCmd) run(ctx context.Context, c *client.Client, args []string) error {
	if err := sc.table.resolve(sc.out.json); err != nil {
		return err
	}
	wantsEvidence := sc.table.output != "" && !sc.table.isTable()
	if wantsEvidence && !isEvidenceName(sc.table.output) {
		return &usageError{"name the output .html or .json for evidence, or .csv, .tsv or .xlsx for a table"}
	}
	if sc.auditor != "" && !wantsEvidence {
		return &usageError{"--auditor requires evidence; add -o FILE.html or -o FILE.json"}
	}

	period, err := sc.reader.begin(ctx, c)
	if err != nil {
		return err
	}
	s, err := books.ReadStatement(ctx, c, args[0], period)
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(args[0]), err)
	}
	defer s.Close()
	if _, err := sc.reader.trust.remember(ctx, c); err != nil {
		return err
	}

	if wantsEvidence {
		err = sc.saveEvidence(ctx, c, s, period)
	} else {
		sc.reader.noteEnd(s.End)
		sc.out.noteSigned(client.Proven{Signed: s.IsSigned})
		err = sc.printRows(s, period)
	}
	if err == nil && s.LacksEntries {
		return errLedgerTimeAhead
	}
	return err
}

func (sc *statementCmd) saveEvidence(ctx context.Context, c *client.Client, s *books.Statement, p books.Period) error {
	saver := evidenceSaver{sc.out, sc.reader.trust}
	auditor, err := saver.announceAuditor(sc.auditor)
	if err != nil {
		return err
	}
	o := s.Evidence(p.To)
	o.Auditor = auditor
	f, err := saver.fetch(ctx, c, o)
	if err != nil {
		return err
	}

	for _, record := range f.Records {
		if key := string(record.Key); !s.IsOwnKey(key) {
			return fmt.Errorf("no file was written, because it would also reveal %s, which sorts between the account and "+
				"its held amount; use scribe evidence for each of the two keys", humanize.Key(key))
		}
	}
	return saver.save(f, sc.table.output, auditor)
}

// A statementRow is the opening balance, a change or the closing balance.
type statementRow struct {
	Kind         string      `json:"kind"`
	Time         string      `json:"time,omitempty"`
	Seq          json.Number `json:"seq,omitempty"`
	Amount       string      `json:"amount,omitempty"`
	Balance      string      `json:"balance,omitempty"` // the available amount
	Held         string      `json:"held,omitempty"`
	Posted       string      `json:"posted,omitempty"`
	Transfer     string      `json:"transfer,omitempty"`
	Writer       string      `json:"writer,omitempty"`
	Hold         string      `json:"hold,omitempty"`
	Payees       []string    `json:"payees,omitempty"`
	Completeness string      `json:"completeness,omitempty"` // of the whole statement, in its last row
}

func newStatementRow(kind string, at time.Time, available, held *big.Int) statementRow {
	r := statementRow{Kind: kind, Time: formatBookTime(at), Balance: formatAmount(available), Held: formatAmount(held)}
	if available != nil && held != nil {
		r.Posted = books.Funds{Available: available, Held: held}.Posted().String()
	}
	return r
}

// visitStatementRows stops at the first error of visit.
func visitStatementRows(s *books.Statement, p books.Period, visit func(statementRow) error) error {
	if err := visit(newStatementRow("opening", p.From, s.Opening, s.OpeningHeld)); err != nil {
		return err
	}

	err := s.VisitLines(func(l books.Line) error {
		r := newStatementRow("change", l.Time, l.Balance, l.Held)
		r.Seq, r.Amount = json.Number(strconv.FormatUint(l.Seq, 10)), formatAmount(l.Amount)
		r.Transfer, r.Writer, r.Hold, r.Payees = l.Transfer, l.Writer, l.Hold, l.Payees
		return visit(r)
	})
	if err != nil {
		return err
	}

	closing := newStatementRow("closing", p.To, s.Closing, s.ClosingHeld)
	closing.Completeness = calljson.CompletenessOf(s.IsSigned)
	return visit(closing)
}

func (sc *statementCmd) printRows(s *books.Statement, p books.Period) error {
	if sc.table.isTable() {
		return sc.table.write(sc.out, func(addRow func([]string) error) error {
			header := statementRow{Kind: "kind", Time: "time", Seq: "seq", Amount: "amount", Balance: "balance", Transfer: "transfer",
				Writer: "writer", Held: "held", Posted: "posted", Hold: "hold", Payees: []string{"payees"}}
			if err := addRow(header.cells(s.HasHolds)); err != nil {
				return err
			}
			return visitStatementRows(s, p, func(r statementRow) error { return addRow(r.cells(s.HasHolds)) })
		})
	}

	out := bufio.NewWriter(sc.out.stdout) // Flush reports the error of the header.
	encoder := json.NewEncoder(out)
	printRow := func(r statementRow) error { return encoder.Encode(r) }
	if !sc.out.json {
		header := statementRow{Kind: "KIND", Time: "TIME", Seq: "SEQ", Amount: "AMOUNT", Balance: "BALANCE", Held: "HELD",
			Posted: "POSTED", Transfer: "TRANSFER", Writer: "WRITER"}
		if s.HasHolds {
			header.Balance = "AVAILABLE"
		}
		printRow = func(r statementRow) error { return r.print(out, s.HasHolds) }
		_ = printRow(header)
	}
	return cmp.Or(visitStatementRows(s, p, printRow), out.Flush())
}

func (r statementRow) cells(hasHolds bool) []string {
	cells := []string{r.Kind, r.Time, string(r.Seq), r.Amount, r.Balance, r.Transfer, r.Writer}
	if hasHolds {
		cells = append(cells, r.Held, r.Posted, r.Hold, strings.Join(r.Payees, " "))
	}
	return cells
}

func (r statementRow) print(out io.Writer, hasHolds bool) error {
	cell := func(text string) string { return humanize.Key(humanize.OrDash(text)) }
	line := fmt.Sprintf("%-7s  %-27s  %10s  %12s  %12s", r.Kind, cell(r.Time), cell(string(r.Seq)), cell(r.Amount), cell(r.Balance))
	if hasHolds {
		line += fmt.Sprintf("  %12s  %12s", cell(r.Held), cell(r.Posted))
	}
	line += fmt.Sprintf("  %-12s  %s", cell(r.Writer), cell(r.Transfer))

	if r.Hold != "" {
		line += "  " + r.Hold
	}
	separator := " to "
	for _, payee := range r.Payees {
		line += separator + cell(payee)
		separator = ", "
	}
	_, err := fmt.Fprintln(out, line)
	return err
}

// formatBookTime returns "" for the zero time.
func formatBookTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05.000000Z")
}

// formatAmount returns "" for nil.
func formatAmount(n *big.Int) string {
	if n == nil {
		return ""
	}
	return n.String()
}
