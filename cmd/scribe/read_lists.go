package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// historyCmd implements scribe history.
type historyCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	opts       client.HistoryOptions
	before     string
	paging     pagingFlags
	trust      trustFlags
	conditions filterFlags
}

func newHistoryCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	hc := &historyCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "history KEY",
		Short: "List the versions of a key, newest first",
		Long: `History lists all versions of KEY, newest first, including tombstones. A version
that is a balance also shows its amount: the difference from the preceding one.

Each line has a version's seq, time, operation, size and key. To see the values,
add --json --values, or read one with scribe get KEY --seq SEQ.

With --verifier-key, proofs show that every version is in the ledger and that none is
missing. With --inclusion-only, they show only the former.`,
		Example: `  scribe history greeting
  scribe history greeting --limit 10 --before 100
  scribe history greeting --from-time 2026-03-01 --to-time 2026-04-01
  scribe history greeting --json --values
  scribe history greeting --bucket s3://archive/ledger`,
		Args: cobra.ExactArgs(1),
	}
	cmd.Flags().Uint64Var(&hc.opts.Limit, "limit", 0, "maximum number of versions to list; 0 lists all")
	cmd.Flags().StringVar(&hc.before, "before", "", "list only versions below this `SEQ`")
	cmd.Flags().BoolVar(&hc.opts.Values, "values", false, "with --json, include the values")
	hc.conditions.addAllFlags(cmd)
	hc.trust.addFlags(cmd)
	cmd.Flags().BoolVar(&hc.opts.Reverse, "reverse", false, "list oldest first")
	hc.paging.addFlags(cmd)
	addIncompleteFlag(cmd, &hc.opts.AllowIncomplete)
	addInclusionFlag(cmd, &hc.opts.InclusionOnly)
	return run.withClientOrArchive(cmd, hc.run)
}

func (hc *historyCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if hc.opts.Before, err = optionalSeq("--before", hc.before); err != nil {
		return err
	}
	if hc.opts.Filter, err = hc.env.parseFilter(&hc.conditions); err != nil {
		return err
	}
	if hc.opts.Values && !hc.out.json {
		fmt.Fprintln(hc.env.stderr, "scribe: --values has no effect without --json")
	}
	hc.opts.Values = hc.opts.Values && hc.out.json
	if err := hc.trust.apply(hc.env, hc.exit, c); err != nil {
		return err
	}
	hc.opts.Paging = hc.paging.begin(hc.out, hc.opts.Limit)
	defer hc.paging.report(hc.out, &err)
	if err := hc.out.printEntries(historyWithChanges(ctx, c, args[0], hc.opts)); err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(args[0]), err)
	}
	return nil
}

// rangeCmd implements scribe range.
type rangeCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	opts       client.RangeOptions
	paging     pagingFlags
	point      readPointFlags
	trust      trustFlags
	conditions filterFlags
}

func newRangeCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	rc := &rangeCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:     "range [PREFIX]",
		Aliases: []string{"ls"},
		Short:   "List live keys in order",
		Long: `Range lists the newest live versions of the keys that start with PREFIX and are
in the range from --start up to, but not including, --end. All results come from
one consistent snapshot, however long the scan takes.

With --verifier-key, every entry is proven, and so is that no key is omitted.`,
		Example: `  scribe range logs/
  scribe range orders/ --where status:open
  scribe range orders/ --filter 'amount > 10 and status != "paid"'
  scribe range --start a --end m --reverse --limit 20
  scribe range --prefix logs/ --json > logs.ndjson
  scribe range --prefix logs/ --bucket ./scribe-data/cold`,
		Args: cobra.MaximumNArgs(1),
	}
	cmd.Flags().StringVar(&rc.opts.Prefix, "prefix", "", "include only keys with this prefix")
	cmd.Flags().StringVar(&rc.opts.Start, "start", "", "start at this key")
	cmd.Flags().StringVar(&rc.opts.End, "end", "", "stop before this key")
	cmd.Flags().Uint64Var(&rc.opts.Limit, "limit", 0, "maximum number of keys to list; 0 lists all")
	cmd.Flags().BoolVar(&rc.opts.Reverse, "reverse", false, "list in descending key order")
	cmd.Flags().BoolVar(&rc.opts.KeysOnly, "keys-only", false, "with --json, omit the values")
	addIndexRowsFlag(cmd, &rc.opts.IndexRows)
	rc.paging.addFlags(cmd)
	rc.point.addFlags(cmd)
	rc.trust.addFlags(cmd)
	addIncompleteFlag(cmd, &rc.opts.AllowIncomplete)
	rc.conditions.addAllFlags(cmd)
	return run.withClientOrArchive(cmd, rc.run)
}

func (rc *rangeCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if rc.opts.Prefix, err = resolvePrefix(rc.opts.Prefix, args); err != nil {
		return err
	}
	if rc.opts.Filter, err = rc.env.parseFilter(&rc.conditions); err != nil {
		return err
	}
	if rc.opts.AsOfSeq, rc.opts.AsOfTime, err = rc.point.parse(rc.env); err != nil {
		return err
	}
	if err := rc.trust.apply(rc.env, rc.exit, c); err != nil {
		return err
	}
	rc.opts.KeysOnly = rc.opts.KeysOnly || !rc.out.json
	rc.opts.Paging = rc.paging.begin(rc.out, rc.opts.Limit)
	defer rc.paging.report(rc.out, &err)
	return rc.out.printEntries(c.Range(ctx, rc.opts), nil)
}

// entriesCmd implements scribe entries.
type entriesCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	opts       client.EntriesOptions
	trust      trustFlags
	conditions filterFlags
}

func newEntriesCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	ec := &entriesCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "entries",
		Short: "List entries in seq order",
		Long: `Entries lists the ledger's entries in seq order, including the entries that
record segments and, unless it is filtered, those that store indexes. With --verifier-key,
every entry is proven, and so is that none is omitted.`,
		Example: `  scribe entries --limit 20
  scribe entries --from-time 2026-03-01 --to-time 2026-04-01 --where user.id:42
  scribe entries --from 1000 --json > ledger.ndjson
  scribe entries --bucket s3://archive/ledger --keys-only --json`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().Uint64Var(&ec.opts.From, "from", 0, "start at this `SEQ`")
	addAfterFlag(cmd, &ec.opts.After)
	cmd.Flags().Uint64Var(&ec.opts.Limit, "limit", 0, "maximum number of entries to list; 0 lists all")
	cmd.Flags().BoolVar(&ec.opts.KeysOnly, "keys-only", false, "with --json, omit the values")
	cmd.Flags().StringVar(&ec.opts.Prefix, "prefix", "", "include only keys with this prefix")
	addIndexRowsFlag(cmd, &ec.opts.IndexRows)
	ec.conditions.addAllFlags(cmd)
	ec.trust.addFlags(cmd)
	addIncompleteFlag(cmd, &ec.opts.AllowIncomplete)
	return run.withClientOrArchive(cmd, ec.run)
}

func (ec *entriesCmd) run(ctx context.Context, c *client.Client, _ []string) (err error) {
	if ec.opts.Filter, err = ec.env.parseFilter(&ec.conditions); err != nil {
		return err
	}
	if err := ec.trust.apply(ec.env, ec.exit, c); err != nil {
		return err
	}
	ec.opts.KeysOnly = ec.opts.KeysOnly || !ec.out.json
	if len(c.Verifiers()) == 0 { // A verified list fails instead.
		ec.opts.BeyondEnd = ec.env.warnBeyondEnd
	}
	return ec.out.printEntries(c.Entries(ctx, ec.opts), nil)
}

// printEntries prints entries as they arrive, as a table or as one JSON object per line. The table
// has a header only on a terminal. changeOf may be nil.
func (pr *printer) printEntries(entries iter.Seq2[*client.Entry, error], changeOf changeFinder) error {
	out := bufio.NewWriter(pr.stdout)
	return cmp.Or(pr.printEntriesTo(out, entries, changeOf, 0), out.Flush())
}

// printEntriesTo is like printEntries, but writes to out without buffering and stops after limit
// entries. A limit of 0 means all.
func (pr *printer) printEntriesTo(out io.Writer, entries iter.Seq2[*client.Entry, error], changeOf changeFinder, limit uint64) error {
	header := !pr.json && pr.isTerminal(pr.stdout)
	encode := json.NewEncoder(out)
	encode.SetEscapeHTML(false)
	listed, missing := uint64(0), missingValues(0)
	for e, err := range entries {
		var change balanceChange
		if err != nil {
			return err
		}
		if changeOf != nil {
			change, err = changeOf(e)
			if err != nil {
				return err
			}
		}
		pr.noteSigned(e.Proven)
		if header {
			fmt.Fprintf(out, "%10s  %-27s  %-7s  %12s  %s\n", "SEQ", "TIME", "OP", "BYTES", "KEY")
			header = false
		}
		if pr.json {
			err = encode.Encode(listedEntry{e, change})
		} else {
			_, err = io.WriteString(out, change.appendToRow(entryRow(e)))
		}
		missing.add(e.KeyMissing, e.Lost)
		listed++
		if err != nil || listed == limit {
			return cmp.Or(err, missing.check())
		}
	}
	return missing.check()
}

// entryRow formats an entry as a line of a text list.
func entryRow(e *client.Entry) string {
	op := describeOp(string(e.Op), e.Erased, e.Expired)
	if e.Lost {
		op = "lost"
	} else if e.KeyMissing {
		op = "no-key"
	}
	return fmt.Sprintf("%10d  %s  %-7s  %12d  %s\n", e.Seq, e.Time.Format(humanize.TimeLayout), op, e.Size, humanize.Key(e.Key))
}

// describeOp returns the OP column of a list.
func describeOp(op string, isErased, isExpired bool) string {
	if isExpired {
		return "expired"
	}
	if isErased {
		return "erased"
	}
	return op
}
