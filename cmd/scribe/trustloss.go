package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

// lossJSON is the result of scribe trust accept-loss.
type lossJSON struct {
	Lost       bool    `json:"lost"`
	FirstSeq   *uint64 `json:"first_seq,omitempty"`
	LastSeq    *uint64 `json:"last_seq,omitempty"`
	Checkpoint string  `json:"former_checkpoint,omitempty"`
}

func newAcceptLossCommand(run *runner, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "accept-loss",
		Short: "Continue after a restore or failover has lost verified entries",
		Long: `Accept-loss replaces the remembered checkpoint with the ledger's current one, if
the ledger declares that a restore or a failover has lost entries that it covers.
It prints their seqs. It keeps the keys, and accepts no fork. After a restore,
pass the ledger's new key with --key.

With --state, it updates FILE, which can belong to any client or to an audit. The
next audit then starts at the first entry. --json also prints the former
checkpoint, which is the evidence of the loss.`,
		Example: "  scribe checkpoint --key > new.key\n  scribe trust accept-loss --key new.key --state ledger.trust",
		Args:    cobra.NoArgs,
	}
	t := newLedgerTrust(cmd, run)
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		if err := t.establish(ctx, c); err != nil {
			return err
		}
		former := c.PinNote()
		loss, err := c.AcceptLoss(ctx)
		if err != nil {
			return err
		}
		if _, err := t.remember(ctx, c); err != nil {
			return err
		}
		if loss == nil {
			return out.printResult(lossJSON{}, "no verified entry was lost")
		}
		return out.printResult(lossJSON{true, &loss.FirstSeq, &loss.LastSeq, former},
			"accepted the loss of entries %d to %d", loss.FirstSeq, loss.LastSeq)
	})
}
