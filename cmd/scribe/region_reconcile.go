package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/failback"
	"github.com/scribe-ledger/scribe/internal/admin/reconcile"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// reconcileCmd implements scribe reconcile.
type reconcileCmd struct {
	fencedDialer
	prompt              *prompter
	out                 *printer
	from                []string
	choice              reconcile.Choice
	limit               uint
	yes, incomplete     bool
	ignoresUnknownReads bool
	acceptsSkipped      bool
	transfersDir        string

	transfers *reconcile.TransferFiles // nil without --transfers
	skipped   reconcile.Counts         // the rows of all tails that the choice leaves to the operator
}

func newReconcileCommand(run *runner, env *environment, conn *connector, prompt *prompter, out *printer) *cobra.Command {
	r := &reconcileCmd{prompt: prompt, out: out, skipped: reconcile.Counts{}, fencedDialer: fencedDialer{env: env, conn: conn}}
	cmd := &cobra.Command{
		Use:   "reconcile",
		Short: "Show and optionally append the writes that only lost members had",
		Long: `Reconcile fetches the unreplicated writes (the tail) from the members that a
failover or a recovery left behind, and shows the most recent tail next to what
has been written since. It changes nothing unless --append is given:
  all        append every write, even over newer versions, which stay in history,
             but never over a changed balance
  unchanged  append only the writes whose key has no newer version, and a
             transaction only if what it read is unchanged too
  none       append nothing, but record the decision

Each appended write is followed by entries that record its origin. A batch is
appended atomically or not at all. No write is appended twice, so the command is
safe to repeat, and a write that its client has retried is skipped. After several
failovers, their tails are processed oldest first. The command requires an access
key with the admin role.

Erasures, legal holds, and changes of access keys, tenants, indexes and account
rules are never appended. If the tail has one, or another write that the choice
covers but that cannot be appended, the command appends the rest and exits with 1.
Repeat those writes yourself, and then add --accept-skipped.

Lost freezes, limits and other changes of terms are listed first. A change is
appended only if its account is unchanged. Otherwise the list has the command
that repeats it, and --append exits with 1.

A transfer whose balances have changed is never appended. --transfers writes the
applied ones to files for scribe pay, in their order and with their keys, bounds,
force and data. Declines and transfers with a subject go to separate files, which
scribe pay rejects.`,
		Example: `  scribe reconcile
  scribe reconcile --append unchanged
  scribe reconcile --transfers lost
  scribe reconcile --from /mnt/node-1 --from node-2.tail --append all --yes`,
		Args: cobra.NoArgs,
	}
	r.addFlags(cmd)
	r.addLocationFlag(cmd)
	flags := cmd.Flags()
	flags.StringArrayVar(&r.from, "from", nil,
		"URL of a fenced member, data directory of a stopped member, or tail file (repeatable; "+
			"default all lost members)")
	flags.StringVar((*string)(&r.choice), "append", "", "`CHOICE` of writes to append: all, unchanged or none")
	flags.StringVar(&r.transfersDir, "transfers", "", "write the lost transfers to files for scribe pay in the new directory `DIR`")
	flags.UintVar(&r.limit, "limit", 50, "show at most `N` writes per state; 0 and --json show all")
	flags.BoolVar(&r.incomplete, "incomplete", false, "append even if too few members were read to have every acknowledged write")
	flags.BoolVar(&r.ignoresUnknownReads, "ignore-unknown-reads", false,
		"treat uncertain writes, which may be transactions, as if they had read nothing")
	flags.BoolVar(&r.acceptsSkipped, "accept-skipped", false,
		"exit with 0 although writes that cannot be appended remain, once you have dealt with them")
	flags.BoolVar(&r.yes, "yes", false, "do not ask for confirmation")
	return run.withClient(cmd, r.run)
}

func (r *reconcileCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	if !slices.Contains([]reconcile.Choice{"", reconcile.All, reconcile.Unchanged, reconcile.None}, r.choice) {
		return &usageError{"--append must be all, unchanged or none"}
	}
	survey, err := r.inspect(ctx, c)
	if err != nil {
		return err
	}
	survey.IncludeRecoveries()
	if survey.Failover == nil && len(r.from) == 0 {
		return r.reportNoTail("no responding member knows of a failover; after scribe recover or a restore, " +
			"specify the other members' directories with --from")
	}
	var tails []recovery.FoundTail
	for _, name := range r.from {
		stored, err := r.openSource(ctx, name, survey.Ledger.ClusterID)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		defer stored.Close()
		found, err := recovery.SeekTails(ctx, stored.Source, survey.Ledger, *cmp.Or(stored.From, &survey.Ledger.Size))
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		tails = append(tails, found)
	}
	clusters := survey.GroupTails(tails)
	if len(r.from) == 0 {
		clusters = survey.FindTails(ctx)
	}
	if err := r.reportUnread(ctx, survey.Client(), clusters); err != nil {
		return err
	}
	if len(failback.NewestTails(clusters)) == 0 {
		const text = "no lost member returned its tail; start them, name their new addresses with --at, or specify their data directories with --from"
		if survey.Failover.IsRecovery {
			// Unlike a lost region, the members that a recovery replaces are not expected to return.
			return r.reportNoTail(text)
		}
		return errors.New(text)
	}
	if err := r.reconcileClusters(ctx, survey, clusters); err != nil {
		return err
	}
	return r.skippedError()
}

// countSkipped adds the rows of one tail that the choice leaves to the operator.
func (r *reconcileCmd) countSkipped(counts reconcile.Counts, changes []*reconcile.Row) {
	if r.choice != reconcile.All && r.choice != reconcile.Unchanged {
		return
	}

	// No choice asks to leave out a freeze.
	for _, row := range changes {
		if !row.Terms.IsInEffect() {
			r.skipped[lostTerms]++
		}
	}

	states := []reconcile.State{reconcile.KeyChange, reconcile.IndexChange, reconcile.SubjectChange, reconcile.Uncertain,
		reconcile.RulesChange, reconcile.RuleViolated}
	if r.choice == reconcile.All {
		// The keys of these writes have changed, so the other choice asks to leave them out.
		states = append(states, reconcile.BalanceConflict, reconcile.SubjectConflict)
	}
	for _, state := range states {
		if n := counts[state]; n > 0 {
			r.skipped[state] += n
		}
	}
}

// skippedError returns an error if the ledger lacks writes that the operator has chosen to append.
func (r *reconcileCmd) skippedError() error {
	if len(r.skipped) == 0 || r.acceptsSkipped {
		return nil
	}

	var parts []string
	for _, state := range slices.Sorted(maps.Keys(r.skipped)) {
		parts = append(parts, fmt.Sprintf("%d %s", r.skipped[state], state))
	}
	return fmt.Errorf("some writes cannot be appended (%s), and the others are done; list them with scribe reconcile, "+
		"repeat those that you need, and then add --accept-skipped", strings.Join(parts, ", "))
}

// reconcileClusters processes the newest tail of each cluster, and writes the files of --transfers.
func (r *reconcileCmd) reconcileClusters(ctx context.Context, survey *failback.Survey, clusters []*failback.FormerCluster) (err error) {
	if r.transfersDir != "" {
		r.transfers, err = reconcile.NewTransferFiles(r.transfersDir)
		if err != nil {
			return err
		}
	}
	err = reconcile.ForEach(ctx, survey.Client(), failback.NewestTails(clusters), survey.Reserved, func(t *reconcile.Tail) error {
		t.IgnoresUnknownReads = r.ignoresUnknownReads
		return r.reconcileTail(ctx, survey, t)
	})
	if err != nil || r.transfers == nil {
		return err
	}
	if err := r.transfers.Flush(); err != nil {
		return err
	}
	return r.printTransferFiles()
}

func (r *reconcileCmd) printTransferFiles() error {
	if len(r.transfers.Counts) == 0 {
		return r.out.printResult(r.transfers, "No transfer is left to submit.")
	}
	text := "The lost transfers are in these files:"
	for _, line := range []struct {
		group reconcile.TransferGroup
		says  string
	}{
		{reconcile.GroupDeclined, "declined: never submit them; --append unchanged keeps them declined"},
		{reconcile.GroupReview, "to review: submitting them could pay twice, or pay what was never paid"},
		{reconcile.GroupPay, "applied: run scribe pay on each file, in this order"},
		{reconcile.GroupSubject, "with a subject, or dependent on those: add the subjects and data from their source, and pay them last"},
	} {
		if n := r.transfers.Counts[line.group]; n > 0 {
			text += fmt.Sprintf("\n%8d %s", n, line.says)
		}
		for _, name := range r.transfers.Names[line.group] {
			text += "\n         " + name
		}
	}
	return r.out.printResult(r.transfers, "%s", text)
}

// reportNoTail explains why there is nothing to show. That is an error only if writes were to be
// appended or saved.
func (r *reconcileCmd) reportNoTail(reason string) error {
	if r.choice != "" || r.transfersDir != "" {
		return errors.New(reason)
	}
	return r.out.printResult(struct{}{}, "There is no tail: %s.", reason)
}

// reportUnread warns of every member and failover that was not read. It returns an error if the
// operator must accept those omissions with --incomplete.
func (r *reconcileCmd) reportUnread(ctx context.Context, c *client.Client, clusters []*failback.FormerCluster) error {
	var gaps []string
	for _, former := range clusters {
		for _, err := range former.Errors {
			r.printWarning("%v", err)
		}
		unread := former.Unread()
		if unread == nil {
			continue
		}
		text := "acknowledged writes may be missing, because fewer than a majority of the voters were read: " + humanize.Nodes(unread)
		if len(former.Tails) == 0 {
			if d, err := reconcile.LoadDecision(ctx, c, former.ID); err != nil {
				return err
			} else if d != nil && d.Done {
				continue
			}
			event := "failover"
			if former.IsRecovered() {
				event = "recovery"
			}
			text = fmt.Sprintf("the %s of %s is not reconciled, and acknowledged writes may be missing, because none of its lost voters was read: %s",
				event, former.Failover.Time.Format(time.RFC3339), humanize.Nodes(unread))
		}
		// With --from, the operator has chosen which failovers to reconcile.
		isExpected := len(r.from) == 0 && !former.IsRecovered()
		if r.choice != "" && !r.incomplete && (len(former.Tails) > 0 || isExpected) {
			gaps = append(gaps, text)
		} else {
			r.printWarning("%s", text)
		}
	}
	if len(gaps) > 0 && len(failback.NewestTails(clusters)) > 0 {
		return fmt.Errorf("%s; start them, specify them with --at or --from, or continue with --incomplete", strings.Join(gaps, "; "))
	}
	return nil
}

// reconcileTail shows one tail and, after confirmation, appends the chosen writes.
func (r *reconcileCmd) reconcileTail(ctx context.Context, survey *failback.Survey, t *reconcile.Tail) error {
	if r.choice == "" || !r.yes {
		if err := r.processTail(ctx, survey.Client(), t, ""); err != nil || r.choice == "" {
			return err
		}
		if err := r.prompt.askConfirmation(fmt.Sprintf("Append %s?", r.choice)); err != nil {
			return err
		}
	}
	if err := r.processTail(ctx, survey.Client(), t, r.choice); err != nil {
		return fmt.Errorf("%w; run the command again to resume", err)
	}
	return nil
}

func (r *reconcileCmd) printWarning(format string, args ...any) {
	fmt.Fprintf(r.env.stderr, "scribe: WARNING: %s\n", humanize.Line(fmt.Sprintf(format, args...)))
}

const (
	// previewBytes is the largest value shown in the table. For larger values, only the size is
	// shown.
	previewBytes = 40
	// alignedRows is the number of rows that are buffered to align their columns.
	alignedRows = 1000
)

// warnOfSubjectChange reports an erasure or a legal hold that the failover may have lost.
func (r *reconcileCmd) warnOfSubjectChange(ctx context.Context, c *client.Client, row *reconcile.Row) {
	at := row.Time.Format(time.RFC3339)
	if row.Subject.IsHoldMarker() {
		r.printWarning("a change of a tenant's legal hold on the old members may NOT be in effect here: %s had the status %s at %s; "+
			"repeat it with scribe tenant hold or release before you resume expiry", describeHeldTenant(ctx, c, *row.Subject), row.Value, at)
		return
	}
	r.printWarning("an erasure or a legal hold on the old members may NOT be in effect here: subject %s had the status %s at %s; "+
		"compare it with scribe subject list", row.Subject, row.Value, at)
}

// describeHeldTenant names the tenant of a hold marker. The failover may have lost the tenant too.
func describeHeldTenant(ctx context.Context, c *client.Client, marker erasure.SubjectID) string {
	for t, err := range c.Tenants(ctx) {
		if err == nil && erasure.HoldMarker(t.Name) == marker {
			return "the tenant " + humanize.Line(t.Name)
		}
	}
	return "the tenant with the marker " + marker.String()
}

// describeKeyRemedy names the commands that repeat a change of an access key, a signing key or a tenant.
func describeKeyRemedy(row *reconcile.Row) string {
	tenant := access.ParseTenantRecord(row.Key(), row.Value)
	switch {
	case tenant == nil:
		return "scribe key or scribe signing"
	case tenant.Retention.IsSet():
		return "scribe tenant; there, the tenant's retention was " + describeMonths(tenant.Retention.Months)
	}
	return "scribe tenant; there, the tenant had no retention"
}

// processTail prints a tail and, if choice is set, appends the chosen writes as it goes.
func (r *reconcileCmd) processTail(ctx context.Context, c *client.Client, t *reconcile.Tail,
	choice reconcile.Choice) (err error) {
	var changes []*reconcile.Row // of terms
	var listing bytes.Buffer     // follows those, so it waits for the last row
	table, seen, rows := tabwriter.NewWriter(&listing, 0, 0, 2, ' ', 0), map[reconcile.State]uint{}, 0
	source := "LOST REGION" // Scripts may parse this heading.
	if r.out.isTerminal(r.out.stdout) {
		source = "OLD MEMBERS"
	}
	isPreview := choice != r.choice
	visit := func(row *reconcile.Row) error {
		if row.Transfer != nil && r.transfers != nil && !isPreview {
			if err := r.transfers.Add(row.Transfer); err != nil {
				return err
			}
		}
		if row.State == reconcile.KeyChange {
			r.printWarning("a key change on the old members is NOT in effect here: %s %s at %s; repeat it with %s",
				row.Op, humanize.Key(row.Key()), row.Time.Format(time.RFC3339), describeKeyRemedy(row))
		}
		if row.State == reconcile.IndexChange {
			r.printWarning("an index change on the old members is NOT in effect here: %s at %s; repeat it with scribe index",
				describeIndexChange(row), row.Time.Format(time.RFC3339))
		}
		if row.State == reconcile.RulesChange {
			r.printWarning("a change of account rules on the old members is NOT in effect here: %s %s at %s; repeat it with scribe accounts",
				row.Op, humanize.Key(row.Key()), row.Time.Format(time.RFC3339))
		}
		if row.State == reconcile.SubjectChange {
			r.warnOfSubjectChange(ctx, c, row)
		}
		if row.Terms != nil {
			changes = append(changes, row)
		}
		if r.out.json {
			return json.NewEncoder(r.out.stdout).Encode(rowJSON(row))
		}
		seen[row.State]++
		if choice != "" || (r.limit > 0 && seen[row.State] > r.limit) {
			return nil
		}
		rows++
		if rows%alignedRows == 1 {
			_ = table.Flush() // A buffer does not fail.
			fmt.Fprintln(table, "SEQ\tTIME\tKEY\t"+source+"\tSTATE\tWRITTEN SINCE")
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
	_ = table.Flush() // A buffer does not fail.
	printErr := r.printTermsChanges(changes)
	_, listErr := listing.WriteTo(r.out.stdout)
	if err = cmp.Or(err, printErr, listErr); err != nil {
		return err
	}
	if !isPreview {
		r.countSkipped(counts, changes)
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
	if row.Subject != nil {
		key, lost = "-", "status of subject "+row.Subject.String()
		if row.Subject.IsHoldMarker() {
			lost = "legal hold of a tenant"
		}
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
		{reconcile.Declined, "not appended, because the client has repeated them and was told that they are rejected"},
		{reconcile.Superseded, "not appended, because a later write that replaced them, or part of their batch, was repeated"},
		{reconcile.Void, "deletes of keys that are already deleted here"},
		{reconcile.Missing, "not appended, with no newer version"},
		{reconcile.Conflict, "not appended, with a newer version, or in or after a batch that wrote or read one"},
		{reconcile.Uncertain, "not appended, because they may be transactions whose reads are unknown; " +
			"review them, and include them with --ignore-unknown-reads"},
		{reconcile.KeyChange, "KEY CHANGES, which are never appended"},
		{reconcile.IndexChange, "indexes that were added or dropped, which is never repeated"},
		{reconcile.RulesChange, "CHANGES OF ACCOUNT RULES, which are never appended; --json shows them"},
		{reconcile.RuleViolated, "not appended, because they break this ledger's account rules; repeat any lost change of the rules, and then this command"},
		{reconcile.SubjectConflict, "UNENCRYPTED VALUES of keys that have since been given a subject, which are never appended"},
		{reconcile.BalanceConflict, "BATCHES WITH A CHANGED BALANCE, which are never appended; --json shows the amounts and idempotency keys with which to send them again; " +
			"submit a transfer again under its own key instead, as with scribe pay, for which --transfers DIR writes files"},
		{reconcile.SubjectChange, "ERASURES OR LEGAL HOLDS, which are never repeated"},
		{reconcile.Expiry, "records of expiry, which are never appended; scribe tenant expire catches up once expiry is resumed"},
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
