package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/books"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// statementCmd implements scribe statement.
type statementCmd struct {
	out    *printer
	reader *periodReader
	table  tableFlags

	auditor           string
	isPosted, isEvery bool
}

func newStatementCommand(run *runner, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "statement ACCOUNT",
		Short: "Print the verified statement of an account",
		Long: `Statement prints an account's opening balance, what was posted in a period, oldest
first, and the closing balance. Each line has its transfer, the other accounts and
the transfer's data, and a capture is one line. The open holds follow as pending.
It prints nothing until it has verified that no change is missing.

With --entries, it prints each change of the available amount instead, with its
writer and the held amount. JSON and tables have those lines, unless --posted is
given. The terminal and a workbook apply the scale of the account's unit.

With -o FILE.html or FILE.json, it writes evidence that the account's owner can
check offline, as scribe evidence does. The file starts at the last version before
the period, which proves the opening balance and the first amount.

` + periodTrustHelp,
		Example: `  scribe pay transfers/1 accounts/bank accounts/ann 100
  scribe statement accounts/ann
  scribe statement accounts/ann --entries
  scribe statement accounts/ann --from-time 2026-03-01 --to-time 2026-04-01 --posted --csv --bom
  scribe statement accounts/ann -o statement.html`,
		Args: cobra.ExactArgs(1),
	}
	sc := &statementCmd{out: out, reader: newPeriodReader(cmd, run)}
	sc.table.addFlags(cmd, "write to `FILE`: evidence for .html or .json, and a table for .csv, .tsv or .xlsx")
	cmd.Flags().StringVar(&sc.auditor, "auditor", "", "in evidence, wait for the auditor with the public `KEY_OR_FILE`, and include its confirmation")
	cmd.Flags().BoolVar(&sc.isEvery, "entries", false, "show every change of the available amount (the default for JSON and tables)")
	cmd.Flags().BoolVar(&sc.isPosted, "posted", false, "show what was posted, and the open holds (the default otherwise)")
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
	view, err := sc.chooseView(wantsEvidence)
	if err != nil {
		return err
	}

	period, err := sc.reader.begin(ctx, c)
	if err != nil {
		return err
	}
	s, err := books.ReadStatement(ctx, c, args[0], period, view)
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
		err = sc.print(ctx, c, args[0], statementReport{s, period, view})
	}
	if err == nil && s.LacksEntries {
		return errLedgerTimeAhead
	}
	return err
}

func (sc *statementCmd) chooseView(wantsEvidence bool) (books.View, error) {
	isForPerson := !wantsEvidence && !sc.out.json && !sc.table.isTable()
	switch {
	case sc.isPosted && sc.isEvery:
		return 0, &usageError{"choose either --posted or --entries"}
	case sc.isPosted && wantsEvidence:
		return 0, &usageError{"evidence has every entry, and no transfer's data; omit --posted"}
	case sc.isPosted, isForPerson && !sc.isEvery:
		return books.Posted, nil
	}
	return books.EveryEntry, nil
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
		if !s.IsOwnKey(string(record.Key)) {
			// Another account sorts between the two keys. Both files end where this one does, so that their sum is the posted amount.
			o.AsOfTime, o.ToTime = f.Claim.AsOfTime, f.Claim.ToTime
			return sc.saveSplitEvidence(ctx, c, s, o)
		}
	}
	return saver.save(f, sc.table.output, auditor)
}

// saveSplitEvidence writes one file for the account, and one for its held amount.
func (sc *statementCmd) saveSplitEvidence(ctx context.Context, c *client.Client, s *books.Statement, o client.EvidenceOptions) error {
	name := sc.table.output
	if isStream(name) {
		return errors.New("the statement needs two files, because another key sorts between the account and its held amount; name a file with -o")
	}

	saver := evidenceSaver{sc.out, sc.reader.trust}
	ofAccount, ofHeld := s.SplitEvidence(o)
	account, err := saver.fetch(ctx, c, ofAccount)
	if err != nil {
		return err
	}
	held, err := saver.fetch(ctx, c, ofHeld)
	if err != nil {
		return err
	}

	extension := filepath.Ext(name)
	heldName := strings.TrimSuffix(name, extension) + "-held" + extension
	fmt.Fprintf(sc.out.stderr, "scribe: another key sorts between the account and its held amount, so that amount is in %s\n", heldName)
	if err := saver.save(account, name, o.Auditor); err != nil {
		return err
	}
	return saver.save(held, heldName, o.Auditor)
}

func (sc *statementCmd) print(ctx context.Context, c *client.Client, account string, r statementReport) (err error) {
	if r.PendingErr != nil {
		sc.reader.trust.warn("%v", r.PendingErr)
	}
	if sc.out.json {
		out := bufio.NewWriter(sc.out.stdout)
		encoder := json.NewEncoder(out)
		return cmp.Or(r.visitRows(func(row statementRow) error { return encoder.Encode(row) }), out.Flush())
	}

	isWorkbook := sc.table.file.Format == datafile.XLSX
	var unit amountUnit
	if isWorkbook || !sc.table.isTable() {
		unit, err = readAmountUnit(ctx, c, account)
		if err != nil {
			return err
		}
	}
	if sc.table.isTable() {
		return sc.table.writeCells(sc.out, func(addRow func([]datafile.Cell) error) error { return r.fillTable(addRow, unit, isWorkbook) })
	}
	out := bufio.NewWriter(sc.out.stdout)
	return cmp.Or(r.printText(out, unit), out.Flush())
}

// An amountUnit prints the amounts of an account for a person.
type amountUnit client.Unit

// readAmountUnit returns no unit if the server is too old to know one, or is an archive reader.
func readAmountUnit(ctx context.Context, c *client.Client, account string) (amountUnit, error) {
	unit, err := c.Unit(ctx, account)
	if err != nil && !client.IsCode(err, client.CodeNoRoute) {
		return amountUnit{}, fmt.Errorf("read the unit of %s: %w", humanize.Key(account), err)
	}
	return amountUnit(unit), nil
}

// format returns "-" for nil. It names the unit only with a scale, because 1250 EUR could be taken for that many euros.
func (u amountUnit) format(amount *big.Int) string {
	switch {
	case amount == nil:
		return "-"
	case u.Scale == nil:
		return amount.String()
	}
	return integer.FormatScaled(amount, *u.Scale) + " " + humanize.Key(u.Name)
}

func (u amountUnit) cell(amount *big.Int) datafile.Cell {
	return datafile.AmountCell(amount, *cmp.Or(u.Scale, new(0)))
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
