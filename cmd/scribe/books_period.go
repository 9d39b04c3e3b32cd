package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/books"
)

const periodTrustHelp = `Every read is verified. Without --verifier-key, the command trusts the key that
the ledger presents at first use, as scribe verify does.`

var errLedgerTimeAhead = errors.New("the closing balances are not the current ones: the period has not ended, " +
	"but it leaves out entries with later times, because the ledger's clock is or was ahead of this machine's; " +
	"omit --to-time to include them, and run scribe doctor")

// A periodReader has the flags that scribe books and scribe statement share.
type periodReader struct {
	from, to string
	trust    *ledgerTrust
}

func newPeriodReader(cmd *cobra.Command, run *runner) *periodReader {
	r := &periodReader{trust: newLedgerTrust(cmd, run)}
	cmd.Flags().StringVar(&r.from, "from-time", "", "start the period at `TIME`, such as "+timeForms+" (default the first entry)")
	cmd.Flags().StringVar(&r.to, "to-time", "", "end the period just before `TIME` (default now)")
	return r
}

// begin returns the period, and makes the client verify its reads.
func (r *periodReader) begin(ctx context.Context, c *client.Client) (p books.Period, err error) {
	p.From, err = r.trust.env.parseTimeFlag("--from-time", r.from)
	if err != nil {
		return p, err
	}
	p.To, err = r.trust.env.parseTimeFlag("--to-time", r.to)
	if err != nil {
		return p, err
	}
	if !p.To.IsZero() && !p.From.Before(p.To) {
		return p, &usageError{"--to-time must be later than --from-time, because the period ends just before it"}
	}
	if err := r.trust.establish(ctx, c); err != nil {
		return p, err
	}
	if len(c.Verifiers()) == 0 {
		return p, errors.New("the ledger presents no verifier key, so nothing can be proven; pass --verifier-key")
	}
	if !r.trust.keyed {
		r.trust.warn("trusting the verifier key that the server presents; get it from the ledger's operator for --verifier-key")
	}
	return p, nil
}

// noteEnd warns of the limits of a result that do not fail the command.
func (r *periodReader) noteEnd(end books.End) {
	switch {
	case end.IsCurrent:
		r.trust.warn("the period has not ended, so the closing balances are the current ones")
	case end.MayLackEnd:
		r.trust.warn("no proven entry follows the period, so the result is complete only if the ledger has been idle since; " +
			"repeat the command after the next write")
	case end.MayLackEntries:
		r.trust.warn("all entries after the period have times in the future, because a clock is or was ahead, " +
			"so some of them may have been written in the period; omit --to-time to include them")
	}
}
