package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

func (a *app) watch() *cobra.Command {
	var o client.WatchOptions
	var from string
	var limit uint64
	var conditions filterFlags
	cmd := &cobra.Command{
		Use:   "watch [PREFIX]",
		Short: "Follow the ledger as it grows",
		Long: `Watch lists entries as they are committed, each once and in seq order, until it is interrupted. With --from or --from-time it
begins with those that there are. When a node goes away it goes on at the next endpoint, or waits for one.`,
		Example: `  scribe watch --from 0 --limit 1
  scribe watch orders/ --json
  scribe watch --from-time 2026-03-01 --where user.id:42`,
		Args: cobra.MaximumNArgs(1),
	}
	cmd.Flags().StringVar(&o.Prefix, "prefix", "", "only keys that begin with this")
	cmd.Flags().StringVar(&from, "from", "", "first `SEQ` (default: the next one to come)")
	cmd.Flags().Uint64Var(&limit, "limit", 0, "end after this many; 0 is never")
	cmd.Flags().BoolVar(&o.KeysOnly, "keys-only", false, "with --json: leave the values out")
	conditions.add(cmd)
	return a.command(cmd, func(ctx context.Context, c *client.Client, args []string) (err error) {
		if o.Prefix, err = prefixOf(o.Prefix, args); err != nil {
			return err
		}
		if o.From, err = optionalSeq("--from", from); err != nil {
			return err
		}
		if o.Filter, err = a.filter(&conditions); err != nil {
			return err
		}
		o.KeysOnly = o.KeysOnly || !a.json
		var said time.Time
		o.Interrupted = func(err error) {
			if time.Since(said) > 10*time.Second {
				said = time.Now()
				fmt.Fprintf(a.stderr, "scribe: watch: %s; trying again\n", oneLine(err.Error()))
			}
		}
		if err := a.listTo(a.stdout, c.Watch(ctx, o), limit); ctx.Err() == nil {
			return err
		}
		return nil // to be interrupted is how a watch ends
	})
}
