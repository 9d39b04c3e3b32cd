package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/reconcile"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

const (
	// previewBytes is the largest value shown in the table. For larger values, only the size is
	// shown.
	previewBytes = 40
	// alignedRows is the number of rows that are buffered to align their columns.
	alignedRows = 1000
)

// processTail prints a tail and, if choice is set, appends the chosen writes as it goes.
func (r *reconcileCmd) processTail(ctx context.Context, c *client.Client, t *reconcile.Tail,
	choice reconcile.Choice) (err error) {
	table, seen, rows := tabwriter.NewWriter(r.out.stdout, 0, 0, 2, ' ', 0), map[reconcile.State]uint{}, 0
	visit := func(row *reconcile.Row) error {
		if row.State == reconcile.KeyChange {
			r.printWarning("a key change in the lost region is NOT in effect here: %s %s at %s; repeat it with "+
				"scribe key or scribe signing",
				row.Op, humanize.Key(row.Key()), row.Time.Format(time.RFC3339))
		}
		if row.State == reconcile.IndexChange {
			r.printWarning("an index change in the lost region is NOT in effect here: %s at %s; repeat it with scribe index",
				describeIndexChange(row), row.Time.Format(time.RFC3339))
		}
		if row.State == reconcile.SubjectChange {
			r.printWarning("an erasure or a legal hold in the lost region may NOT be in effect here: subject %s had the status %s at %s; "+
				"compare it with scribe subject list", row.Subject, row.Value, row.Time.Format(time.RFC3339))
		}
		if r.out.json {
			return json.NewEncoder(r.out.stdout).Encode(rowJSON(row))
		}
		if seen[row.State]++; choice != "" || r.limit > 0 && seen[row.State] > r.limit {
			return nil
		}
		if rows++; rows%alignedRows == 1 {
			_ = table.Flush() // the final Flush reports any error
			fmt.Fprintln(table, "SEQ\tTIME\tKEY\tLOST REGION\tSTATE\tWRITTEN SINCE")
		}
		return printRow(ctx, c, table, row)
	}
	var counts reconcile.Counts
	if choice == "" {
		counts, err = t.Show(ctx, visit)
	} else {
		counts, err = t.Append(ctx, choice, visit)
	}
	if rows > 0 {
		fmt.Fprintln(table)
	}
	if err = cmp.Or(err, table.Flush()); err != nil {
		return err
	}
	return r.printSummary(ctx, t, counts, rows > 0)
}

func describeIndexChange(row *reconcile.Row) string {
	if row.Op == client.OpDelete {
		return "drop " + humanize.Key(row.Index)
	}
	return "add " + humanize.Key(row.Index)
}

// rowJSON adds the value to row, encoded as in lists of entries.
func rowJSON(row *reconcile.Row) any {
	out := struct {
		*reconcile.Row
		Text  *string `json:"value,omitempty"`
		Bytes []byte  `json:"value_b64,omitempty"`
	}{Row: row, Bytes: row.Value}
	if row.Op == client.OpPut && utf8.Valid(row.Value) {
		out.Text, out.Bytes = new(string(row.Value)), nil
	}
	return out
}

func printRow(ctx context.Context, c *client.Client, w io.Writer, row *reconcile.Row) (err error) {
	since, state := "-", string(row.State)
	if e := row.Since; e != nil {
		v := new(client.Value)
		if e.Op == client.OpPut && e.Size <= previewBytes && e.SubjectID == "" {
			if v, err = c.Get(ctx, e.Key, client.GetOptions{Version: client.AtSeq(e.Seq)}); err != nil {
				return err
			}
		}
		since = fmt.Sprintf("seq %d: %s", e.Seq, previewWrite(e.Op, e.Size, v.Data, e.Principal, e.SubjectID != ""))
	}
	if row.Unconfirmed {
		state += ", unconfirmed"
	}
	key, lost := humanize.Key(row.Key()), previewWrite(row.Op, row.Size, row.Value, row.Principal, erasure.IsEnvelope(row.ContentType))
	if row.Amount != "" {
		lost = "add " + row.Amount + ": " + lost
	}
	if row.State == reconcile.IndexChange {
		key, lost = "-", "index "+describeIndexChange(row)
	}
	if row.State == reconcile.SubjectChange {
		key, lost = "-", "status of subject "+row.Subject.String()
	}
	_, err = fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\n", row.Seq, row.Time.Format(time.RFC3339), key, lost, state, since)
	return err
}

func previewWrite(op client.Op, size uint64, value []byte, principal string, isEncrypted bool) string {
	text := string(op)
	if isEncrypted {
		text += " " + humanize.Size(size) + " with a subject"
	} else if size > previewBytes {
		text += " " + humanize.Size(size)
	} else if op == client.OpPut {
		text += fmt.Sprintf(" %q", value)
	}
	if principal != "" {
		text += " by " + humanize.Key(principal)
	}
	return text
}

func (r *reconcileCmd) printSummary(ctx context.Context, t *reconcile.Tail, counts reconcile.Counts, listed bool) error {
	decided, err := t.Decided(ctx)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("Both histories have %s in common. After them, node %d of the former cluster has",
		humanize.Count(int(t.Common), "entry", "entries"),
		t.NodeID)
	if len(counts) == 0 {
		text += " no writes."
	}
	for _, line := range []struct {
		state reconcile.State
		says  string
	}{
		{reconcile.Appended, "now"},
		{reconcile.Reconciled, "by an earlier run"},
		{reconcile.Retried, "not appended, because the client has repeated them"},
		{reconcile.Superseded, "not appended, because a later write that replaced them, or part of their batch, was repeated"},
		{reconcile.Void, "deletes of keys that are already deleted here"},
		{reconcile.Missing, "not appended, with no newer version"},
		{reconcile.Conflict, "not appended, with a newer version, or in or after a batch that wrote or read one"},
		{reconcile.Uncertain, "not appended, because they may be transactions whose reads are unknown; " +
			"review them, and include them with --ignore-unknown-reads"},
		{reconcile.KeyChange, "KEY CHANGES, which are never appended"},
		{reconcile.IndexChange, "indexes that were added or dropped, which is never repeated"},
		{reconcile.SubjectConflict, "UNENCRYPTED VALUES of keys that have since been given a subject, which are never appended"},
		{reconcile.BalanceConflict, "BATCHES WITH A CHANGED BALANCE, which are never appended; --json shows the amounts and idempotency keys with which to send them again"},
		{reconcile.SubjectChange, "ERASURES OR LEGAL HOLDS, which are never repeated"},
		{reconcile.Reserved, "audit trail and reconcile entries, which are never appended"},
	} {
		n := counts[line.state]
		if n > 0 {
			text += fmt.Sprintf("\n%8d %s: %s", n, line.state, line.says)
		}
		if listed && r.limit > 0 && n > uint64(r.limit) {
			text += " (--limit 0 shows all)"
		}
	}
	switch {
	case decided != nil && decided.Done:
		text += fmt.Sprintf("\nThe choice %q is recorded in %s.", decided.Choice, t.DecisionKey())
	case decided != nil:
		text += fmt.Sprintf("\nThe choice %q was interrupted; repeat the command to finish it.", decided.Choice)
	case r.choice == "" && len(counts) > 0:
		text += "\nNothing was changed. Choose with --append all, unchanged or none."
	}
	return r.out.printResult(map[string]any{"former_cluster": t.ClusterID, "node_id": t.NodeID, "from": t.Common,
		"tree_size": t.Size, "counts": counts,
		"decision": decided}, "%s", text)
}
