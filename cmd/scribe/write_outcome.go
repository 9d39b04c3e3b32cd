package main

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// outcomeCmd implements scribe outcome.
type outcomeCmd struct{ out *printer }

func newOutcomeCommand(run *runner, out *printer) *cobra.Command {
	oc := &outcomeCmd{out: out}
	return run.withClient(&cobra.Command{
		Use:   "outcome IDEMPOTENCY_KEY",
		Short: "Look up the write that used an idempotency key",
		Long: `Outcome prints the seqs and the time of your write with an idempotency key. It
fails if the ledger remembers no such write: the write was rejected, has not
been applied yet, or its key has expired (after 24 hours by default).

A request that is still in flight may yet be applied, so repeat a write only
with the same --idempotency-key.`,
		Example: `  scribe put payments/1 100 --idempotency-key payment-1
  scribe outcome payment-1`,
		Args: cobra.ExactArgs(1),
	}, oc.run)
}

func (oc *outcomeCmd) run(ctx context.Context, c *client.Client, args []string) error {
	o, err := c.Outcome(ctx, args[0])
	if err != nil {
		return err
	}
	at := o.Time.Format(humanize.TimeLayout)
	return oc.out.printResult(struct {
		FirstSeq uint64   `json:"first_seq"`
		LastSeq  uint64   `json:"last_seq"`
		Count    uint64   `json:"count"`
		Time     string   `json:"time"`
		LeafHash string   `json:"leaf_hash"`
		Balances []string `json:"balances,omitempty"`
	}{o.FirstSeq, o.LastSeq, o.Count, at, o.LeafHash.String(), strings.Fields(string(o.Balances))},
		"%s  %s%s", humanize.Indexes(o.FirstSeq, o.LastSeq), at, describeBalances(o.Balances))
}
