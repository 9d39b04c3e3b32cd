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
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/books"
)

// statementCmd implements scribe statement.
type statementCmd struct {
	out    *printer
	reader *periodReader
	isCSV  bool
}

func newStatementCommand(run *runner, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "statement ACCOUNT",
		Short: "Print the verified statement of an account",
		Long: `Statement prints an account's opening balance, each change of a period with its
transfer and its writer, oldest first, and the closing balance. It prints nothing
until it has verified that no change is missing.

` + periodTrustHelp,
		Example: `  scribe pay transfers/1 accounts/bank accounts/ann 100
  scribe statement accounts/ann
  scribe statement accounts/ann --from-time 2026-03-01 --to-time 2026-04-01 --csv`,
		Args: cobra.ExactArgs(1),
	}
	sc := &statementCmd{out: out, reader: newPeriodReader(cmd, run)}
	cmd.Flags().BoolVar(&sc.isCSV, "csv", false, "print CSV with a header")
	return run.withClient(cmd, sc.run)
}

// A statementRow is the opening balance, a change or the closing balance.
type statementRow struct {
	Kind         string      `json:"kind"`
	Time         string      `json:"time,omitempty"`
	Seq          json.Number `json:"seq,omitempty"`
	Amount       string      `json:"amount,omitempty"`
	Balance      string      `json:"balance,omitempty"`
	Transfer     string      `json:"transfer,omitempty"`
	Writer       string      `json:"writer,omitempty"`
	Completeness string      `json:"completeness,omitempty"` // of the whole statement, in its last row
}

func (sc *statementCmd) run(ctx context.Context, c *client.Client, args []string) error {
	if sc.isCSV && sc.out.json {
		return &usageError{"choose either --csv or --json"}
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
	sc.reader.noteEnd(s.End)
	sc.out.noteSigned(client.Proven{Signed: s.IsSigned})
	write, flush := sc.startRows()
	if err := write(statementRow{Kind: "opening", Time: formatBookTime(period.From), Balance: formatAmount(s.Opening)}); err != nil {
		return err
	}
	err = s.VisitLines(func(l books.Line) error {
		return write(statementRow{Kind: "change", Time: formatBookTime(l.Time), Seq: json.Number(strconv.FormatUint(l.Seq, 10)),
			Amount: formatAmount(l.Amount), Balance: formatAmount(l.Balance), Transfer: l.Transfer, Writer: l.Writer})
	})
	if err != nil {
		return err
	}
	err = write(statementRow{Kind: "closing", Time: formatBookTime(period.To), Balance: formatAmount(s.Closing),
		Completeness: calljson.CompletenessOf(s.IsSigned)})
	err = cmp.Or(err, flush())
	if err == nil && s.LacksEntries {
		return errLedgerTimeAhead
	}
	return err
}

// startRows returns the functions that print the chosen format. It buffers the header, so flush
// reports that error.
func (sc *statementCmd) startRows() (write func(statementRow) error, flush func() error) {
	if sc.isCSV {
		writeCells, flush := datafile.NewCSVRows(sc.out.stdout)
		_ = writeCells([]string{"kind", "time", "seq", "amount", "balance", "transfer", "writer"})
		return func(r statementRow) error {
			return writeCells([]string{r.Kind, r.Time, string(r.Seq), r.Amount, r.Balance, r.Transfer, r.Writer})
		}, flush
	}
	out := bufio.NewWriter(sc.out.stdout)
	if sc.out.json {
		encoder := json.NewEncoder(out)
		return func(r statementRow) error { return encoder.Encode(r) }, out.Flush
	}
	_ = printStatementRow(out, statementRow{Kind: "KIND", Time: "TIME", Seq: "SEQ", Amount: "AMOUNT", Balance: "BALANCE",
		Transfer: "TRANSFER", Writer: "WRITER"})
	return func(r statementRow) error { return printStatementRow(out, r) }, out.Flush
}

func printStatementRow(out io.Writer, r statementRow) error {
	cell := func(text string) string { return humanize.Key(humanize.OrDash(text)) }
	_, err := fmt.Fprintf(out, "%-7s  %-27s  %10s  %12s  %12s  %-12s  %s\n",
		r.Kind, cell(r.Time), cell(string(r.Seq)), cell(r.Amount), cell(r.Balance), cell(r.Writer), cell(r.Transfer))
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
