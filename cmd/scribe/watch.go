package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

// watchCmd implements scribe watch.
type watchCmd struct {
	env *environment
	out *printer

	opts       client.WatchOptions
	from       string
	limit      uint64
	conditions filterFlags
}

func newWatchCommand(run *runner, env *environment, out *printer) *cobra.Command {
	wc := &watchCmd{env: env, out: out}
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
	cmd.Flags().StringVar(&wc.opts.Prefix, "prefix", "", "only keys that begin with this")
	cmd.Flags().StringVar(&wc.from, "from", "", "first `SEQ` (default: the next one to come)")
	cmd.Flags().Uint64Var(&wc.limit, "limit", 0, "end after this many; 0 is never")
	cmd.Flags().BoolVar(&wc.opts.KeysOnly, "keys-only", false, "with --json: leave the values out")
	wc.conditions.add(cmd)
	return run.withClient(cmd, wc.run)
}

func (wc *watchCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if wc.opts.Prefix, err = prefixOf(wc.opts.Prefix, args); err != nil {
		return err
	}
	if wc.opts.From, err = optionalSeq("--from", wc.from); err != nil {
		return err
	}
	if wc.opts.Filter, err = wc.env.parseFilter(&wc.conditions); err != nil {
		return err
	}
	wc.opts.KeysOnly = wc.opts.KeysOnly || !wc.out.json
	var said time.Time
	wc.opts.Interrupted = func(err error) {
		if time.Since(said) > 10*time.Second {
			said = time.Now()
			fmt.Fprintf(wc.env.stderr, "scribe: watch: %s; trying again\n", oneLine(err.Error()))
		}
	}
	if err := wc.out.printEntriesTo(wc.out.stdout, c.Watch(ctx, wc.opts), wc.limit); ctx.Err() == nil {
		return err
	}
	return nil // to be interrupted is how a watch ends
}
