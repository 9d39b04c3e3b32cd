package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// holdsListCmd implements scribe holds list.
type holdsListCmd struct {
	run   *runner
	out   *printer
	trust trustFlags
}

func newHoldsListCommand(run *runner, out *printer) *cobra.Command {
	lc := &holdsListCmd{run: run, out: out}
	cmd := &cobra.Command{
		Use:   "list ACCOUNT",
		Short: "List the open holds of an account",
		Long: `List prints the holds of ACCOUNT that have money left, newest first, with that
amount, their deadline and their data. The access key must be able to read their
records. With --verifier-key, it verifies that they sum to the held amount.`,
		Example: `  scribe holds list wallets/ann`,
		Args:    cobra.ExactArgs(1),
	}
	lc.trust.addFlags(cmd)
	return run.withClient(cmd, lc.list)
}

func (lc *holdsListCmd) list(ctx context.Context, c *client.Client, args []string) error {
	if err := lc.trust.apply(lc.run.env, lc.run.exit, c); err != nil {
		return err
	}
	holds, err := c.OpenHolds(ctx, args[0], client.OpenHoldsOptions{})
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(args[0]), err)
	}
	if lc.out.json {
		return lc.printJSON(holds)
	}

	unit, err := readAmountUnit(ctx, c, args[0])
	if err != nil {
		return err
	}
	out := &humanize.Printer{W: lc.out.stdout}
	printLine := func(at, deadline, amount, key, data string) {
		out.Printf("%s\n", strings.TrimRight(fmt.Sprintf("%-27s  %-27s  %14s  %-24s  %s", at, deadline, amount, key, data), " "))
	}
	printLine("TIME", "DEADLINE", "AMOUNT", "HOLD", "DATA")
	for _, h := range holds {
		lc.out.noteSigned(h.Proven)
		printLine(formatBookTime(h.Time), formatBookTime(h.Deadline), unit.format(h.Amount), humanize.Key(h.Key),
			newRowData(h.Data, h.DataUnavailable).describe())
	}
	return out.Err
}

func (lc *holdsListCmd) printJSON(holds []client.OpenHold) error {
	type row struct {
		Key      string `json:"key"`
		Amount   string `json:"amount"`
		Seq      uint64 `json:"seq"`
		Time     string `json:"time"`
		Deadline string `json:"deadline"`
		rowData
		Completeness string `json:"completeness,omitempty"`
	}

	encoder := json.NewEncoder(lc.out.stdout)
	for _, h := range holds {
		r := row{Key: h.Key, Amount: h.Amount.String(), Seq: h.Seq, Time: formatBookTime(h.Time), Deadline: formatBookTime(h.Deadline),
			rowData: newRowData(h.Data, h.DataUnavailable)}
		if h.Proven.Guarantee == client.Current {
			r.Completeness = calljson.CompletenessOf(h.Proven.Signed)
		}
		if err := encoder.Encode(r); err != nil {
			return err
		}
	}
	return nil
}
