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

func (a *app) history() *cobra.Command {
	var o client.HistoryOptions
	var before string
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
	cmd.Flags().Uint64Var(&o.Limit, "limit", 0, "list this many at most; 0 is all")
	cmd.Flags().StringVar(&before, "before", "", "only versions with a seq below this")
	cmd.Flags().BoolVar(&o.Values, "values", false, "with --json: with their values")
	return a.reading(cmd, func(ctx context.Context, c *client.Client, args []string) (err error) {
		if o.Before, err = optionalSeq("--before", before); err != nil {
			return err
		}
		o.Values = o.Values && a.json
		if err := a.list(c.History(ctx, args[0], o)); err != nil {
			return fmt.Errorf("%s: %w", humanize.Key(args[0]), err)
		}
		return nil
	})
}

func (a *app) scan() *cobra.Command {
	var o client.RangeOptions
	var asOf string
	var conditions filterFlags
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
	cmd.Flags().StringVar(&o.Prefix, "prefix", "", "only keys that begin with this")
	cmd.Flags().StringVar(&o.Start, "start", "", "first key")
	cmd.Flags().StringVar(&o.End, "end", "", "end before this key")
	cmd.Flags().Uint64Var(&o.Limit, "limit", 0, "list this many at most; 0 is all")
	cmd.Flags().BoolVar(&o.Reverse, "reverse", false, "from the last key to the first")
	cmd.Flags().BoolVar(&o.KeysOnly, "keys-only", false, "with --json: leave the values out")
	cmd.Flags().StringVar(&asOf, "as-of-seq", "", "as it was after the entry with this seq")
	conditions.addAll(cmd)
	return a.reading(cmd, func(ctx context.Context, c *client.Client, args []string) (err error) {
		if o.Prefix, err = prefixOf(o.Prefix, args); err != nil {
			return err
		}
		if o.Filter, err = a.filter(&conditions); err != nil {
			return err
		}
		if o.AsOfSeq, err = optionalSeq("--as-of-seq", asOf); err != nil {
			return err
		}
		o.KeysOnly = o.KeysOnly || !a.json
		return a.list(c.Range(ctx, o))
	})
}

func (a *app) entries() *cobra.Command {
	var o client.EntriesOptions
	var conditions filterFlags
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
	cmd.Flags().Uint64Var(&o.From, "from", 0, "first seq")
	cmd.Flags().Uint64Var(&o.Limit, "limit", 0, "list this many at most; 0 is all")
	cmd.Flags().BoolVar(&o.KeysOnly, "keys-only", false, "with --json: leave the values out")
	cmd.Flags().StringVar(&o.Prefix, "prefix", "", "only keys that begin with this")
	conditions.addAll(cmd)
	return a.reading(cmd, func(ctx context.Context, c *client.Client, _ []string) (err error) {
		if o.Filter, err = a.filter(&conditions); err != nil {
			return err
		}
		o.KeysOnly = o.KeysOnly || !a.json
		return a.list(c.Entries(ctx, o))
	})
}

// list prints entries as they come, as a table or as one JSON object a line. The table has a header on a terminal only.
func (a *app) list(entries iter.Seq2[*client.Entry, error]) error {
	out := bufio.NewWriter(a.stdout)
	return cmp.Or(a.listTo(out, entries, 0), out.Flush())
}

// listTo is list without a buffer, of at most so many entries; 0 is all.
func (a *app) listTo(out io.Writer, entries iter.Seq2[*client.Entry, error], limit uint64) error {
	header := !a.json && a.isTerminal(a.stdout)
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
		if a.json {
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
