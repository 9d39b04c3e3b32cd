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
	out *printer

	opts   client.HistoryOptions
	before string
}

func newHistoryCommand(run *runner, out *printer) *cobra.Command {
	hc := &historyCmd{out: out}
	cmd := &cobra.Command{
		Use:   "history KEY",
		Short: "List the versions of a key, newest first",
		Long:  `History lists all versions of KEY, newest first, tombstones included.`,
		Example: `  scribe history greeting
  scribe history greeting --limit 10 --before 100
  scribe history greeting --json --values
  scribe history greeting --bucket s3://archive/ledger`,
		Args: cobra.ExactArgs(1),
	}
	cmd.Flags().Uint64Var(&hc.opts.Limit, "limit", 0, "list this many at most; 0 is all")
	cmd.Flags().StringVar(&hc.before, "before", "", "only versions with a seq below this")
	cmd.Flags().BoolVar(&hc.opts.Values, "values", false, "with --json: with their values")
	return run.withClientOrArchive(cmd, hc.run)
}

func (hc *historyCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if hc.opts.Before, err = optionalSeq("--before", hc.before); err != nil {
		return err
	}
	hc.opts.Values = hc.opts.Values && hc.out.json
	if err := hc.out.printEntries(c.History(ctx, args[0], hc.opts)); err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(args[0]), err)
	}
	return nil
}

// rangeCmd implements scribe range.
type rangeCmd struct {
	env *environment
	out *printer

	opts       client.RangeOptions
	asOf       string
	conditions filterFlags
}

func newRangeCommand(run *runner, env *environment, out *printer) *cobra.Command {
	rc := &rangeCmd{env: env, out: out}
	cmd := &cobra.Command{
		Use:     "range [PREFIX]",
		Aliases: []string{"ls"},
		Short:   "List live keys in order",
		Long: `Range lists the newest live versions of the keys that have PREFIX and stand from START up to, not including,
END. All of it is as of one moment, however long it takes.`,
		Example: `  scribe range logs/
  scribe range orders/ --where status:open
  scribe range --start a --end m --reverse --limit 20
  scribe range --prefix logs/ --json > logs.ndjson
  scribe range --prefix logs/ --bucket ./scribe-data/cold`,
		Args: cobra.MaximumNArgs(1),
	}
	cmd.Flags().StringVar(&rc.opts.Prefix, "prefix", "", "only keys that begin with this")
	cmd.Flags().StringVar(&rc.opts.Start, "start", "", "first key")
	cmd.Flags().StringVar(&rc.opts.End, "end", "", "end before this key")
	cmd.Flags().Uint64Var(&rc.opts.Limit, "limit", 0, "list this many at most; 0 is all")
	cmd.Flags().BoolVar(&rc.opts.Reverse, "reverse", false, "from the last key to the first")
	cmd.Flags().BoolVar(&rc.opts.KeysOnly, "keys-only", false, "with --json: leave the values out")
	cmd.Flags().StringVar(&rc.asOf, "as-of-seq", "", "as it was after the entry with this seq")
	rc.conditions.addAll(cmd)
	return run.withClientOrArchive(cmd, rc.run)
}

func (rc *rangeCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if rc.opts.Prefix, err = prefixOf(rc.opts.Prefix, args); err != nil {
		return err
	}
	if rc.opts.Filter, err = rc.env.parseFilter(&rc.conditions); err != nil {
		return err
	}
	if rc.opts.AsOfSeq, err = optionalSeq("--as-of-seq", rc.asOf); err != nil {
		return err
	}
	rc.opts.KeysOnly = rc.opts.KeysOnly || !rc.out.json
	return rc.out.printEntries(c.Range(ctx, rc.opts))
}

// entriesCmd implements scribe entries.
type entriesCmd struct {
	env *environment
	out *printer

	opts       client.EntriesOptions
	conditions filterFlags
}

func newEntriesCommand(run *runner, env *environment, out *printer) *cobra.Command {
	ec := &entriesCmd{env: env, out: out}
	cmd := &cobra.Command{
		Use:   "entries",
		Short: "List the ledger in seq order",
		Long:  `Entries lists the ledger's entries in seq order, the ledger's own segment entries included.`,
		Example: `  scribe entries --limit 20
  scribe entries --from-time 2026-03-01 --to-time 2026-04-01 --where user.id:42
  scribe entries --from 1000 --json > ledger.ndjson
  scribe entries --bucket s3://archive/ledger --keys-only --json`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().Uint64Var(&ec.opts.From, "from", 0, "first seq")
	cmd.Flags().Uint64Var(&ec.opts.Limit, "limit", 0, "list this many at most; 0 is all")
	cmd.Flags().BoolVar(&ec.opts.KeysOnly, "keys-only", false, "with --json: leave the values out")
	cmd.Flags().StringVar(&ec.opts.Prefix, "prefix", "", "only keys that begin with this")
	ec.conditions.addAll(cmd)
	return run.withClientOrArchive(cmd, ec.run)
}

func (ec *entriesCmd) run(ctx context.Context, c *client.Client, _ []string) (err error) {
	if ec.opts.Filter, err = ec.env.parseFilter(&ec.conditions); err != nil {
		return err
	}
	ec.opts.KeysOnly = ec.opts.KeysOnly || !ec.out.json
	return ec.out.printEntries(c.Entries(ctx, ec.opts))
}

// list prints entries as they come, as a table or as one JSON object a line. The table has a header on a terminal only.
func (pr *printer) printEntries(entries iter.Seq2[*client.Entry, error]) error {
	out := bufio.NewWriter(pr.stdout)
	return cmp.Or(pr.printEntriesTo(out, entries, 0), out.Flush())
}

// listTo is list without a buffer, of at most so many entries; 0 is all.
func (pr *printer) printEntriesTo(out io.Writer, entries iter.Seq2[*client.Entry, error], limit uint64) error {
	header := !pr.json && pr.isTerminal(pr.stdout)
	encode := json.NewEncoder(out)
	encode.SetEscapeHTML(false)
	listed := uint64(0)
	for e, err := range entries {
		if err != nil {
			return err
		}
		if header {
			fmt.Fprintf(out, "%10s  %-27s  %-7s  %12s  %s\n", "SEQ", "TIME", "OP", "BYTES", "KEY")
			header = false
		}
		if pr.json {
			err = encode.Encode(e)
		} else {
			_, err = fmt.Fprintf(out, "%10d  %s  %-7s  %12d  %s\n",
				e.Seq, e.Time.Format(humanize.TimeLayout), e.Op, e.Size, humanize.Key(e.Key))
		}
		if listed++; err != nil || listed == limit {
			return err
		}
	}
	return nil
}
