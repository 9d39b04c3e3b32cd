package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/admin/holdexpiry"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
)

// holdsExpireCmd implements scribe holds expire.
type holdsExpireCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	state  string
	follow time.Duration
	trust  trustFlags
}

func newHoldsExpireCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	ec := &holdsExpireCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "expire [RECORDS] --state FILE",
		Short: "Void the holds that have passed their deadline",
		Long: `Expire voids each open hold once both this machine's clock and the node's have
passed its deadline. It covers every book that the access key can read, or the one
with the prefix RECORDS. It runs once, or with --follow until it is stopped.

FILE remembers the open holds, so that the next run reads only new records. If the
file is missing, or the ledger was restored, all records are read again. It is
safe to kill the command, and to run several with a file each.

After a restore, a recovery or a failover, the node lets no hold expire, and the
command fails. Once the lost captures were reconciled or delivered again, run
scribe disaster done holds.`,
		Example: `  scribe holds expire --state holds.state
  scribe holds expire transfers/ --state holds.state --follow 1m`,
		Args: cobra.MaximumNArgs(1),
	}
	cmd.Flags().StringVar(&ec.state, "state", "", "remember the open holds in `FILE`")
	cmd.Flags().DurationVar(&ec.follow, "follow", 0, "repeat at this `INTERVAL` until stopped")
	ec.trust.addVerifierFlags(cmd)
	return run.withClient(cmd, ec.run)
}

func (ec *holdsExpireCmd) run(ctx context.Context, c *client.Client, args []string) error {
	if ec.state == "" || ec.state == userfile.Stdout {
		return &usageError{"expire requires --state with the name of a file, which it creates"}
	}
	if ec.follow < 0 {
		return &usageError{"--follow requires a positive interval, such as 1m"}
	}
	if err := ec.trust.apply(ec.env, ec.exit, c); err != nil {
		return err
	}

	opts := holdexpiry.Options{StateFile: ec.state, Expired: ec.printExpired, Rewound: ec.warnRewound}
	if len(args) > 0 {
		opts.Records = args[0]
	}
	expirer, err := holdexpiry.Open(c, opts)
	if err != nil {
		return err
	}

	if ec.follow == 0 {
		return expirer.Run(ctx)
	}
	return ec.runUntilStopped(ctx, expirer)
}

func (ec *holdsExpireCmd) runUntilStopped(ctx context.Context, expirer *holdexpiry.Expirer) error {
	ec.out.status.end()
	for {
		err := expirer.Run(ctx)
		needsOperator := client.Refused(err) || errors.Is(err, holdexpiry.ErrNoBook) || errors.As(err, new(*client.LostTailError))
		switch {
		case ctx.Err() != nil:
			return nil // An interrupt is the normal way to end.
		case needsOperator:
			return err
		case err != nil:
			fmt.Fprintf(ec.env.stderr, "scribe: warning: %s; retrying\n", oneLine(err.Error()))
		}

		select {
		case <-ctx.Done():
			return nil
		case <-time.After(ec.follow):
		}
	}
}

func (ec *holdsExpireCmd) printExpired(key string, result *client.TransferResult) error {
	return ec.out.printResult(calljson.ToTransferResult(key, result), "expired  %s", humanize.Key(key))
}

func (ec *holdsExpireCmd) warnRewound() {
	fmt.Fprintln(ec.env.stderr, "scribe: warning: the ledger has lost records, as after a restore; reading all of them again")
}
