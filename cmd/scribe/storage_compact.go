package main

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// sealCmd implements scribe seal.
type sealCmd struct {
	out *printer
}

func newSealCommand(run *runner, out *printer) *cobra.Command {
	sc := &sealCmd{out: out}
	cmd := &cobra.Command{
		Use:   "seal",
		Short: "Write all committed entries to segments",
		Long: `Seal waits until everything that was committed before the command started is in
durable, recorded segments. The cluster also seals automatically.`,
		Example: `  scribe seal && scribe tier`,
		Args:    cobra.NoArgs,
	}
	return run.withClient(cmd, sc.run)
}

func (sc *sealCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	r, err := c.Seal(ctx)
	if err != nil {
		return err
	}
	return sc.out.printResult(r, "all is sealed; %s", humanize.Count(len(r.Segments), "new segment", "new segments"))
}

// compactCmd implements scribe compact.
type compactCmd struct {
	out *printer

	full bool
}

func newCompactCommand(run *runner, out *printer) *cobra.Command {
	cc := &compactCmd{out: out}
	cmd := &cobra.Command{
		Use:   "compact",
		Short: "Compact segments",
		Long: `Compact merges adjacent segments and waits until no compaction is pending. The
cluster also compacts automatically. No data is dropped; reads just have fewer
segments to search. With --full, it leaves as few segments as
storage.compact_max_bytes allows.`,
		Example: `  scribe compact
  scribe compact --full`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().BoolVar(&cc.full, "full", false, "leave as few segments as the limits allow")
	return run.withClientOptions(cmd, client.Options{AttemptTimeout: longRunningOptions().AttemptTimeout}, cc.run)
}

func (cc *compactCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	cc.out.status.describeWith(pollCompaction(c))
	r, err := c.Compact(ctx, cc.full)
	if err != nil {
		return err
	}
	if cc.out.json {
		return json.NewEncoder(cc.out.stdout).Encode(r)
	}
	_, err = fmt.Fprintf(cc.out.stdout, "%d segments merged into %d; %d segments\n", r.Merged, len(r.Segments), r.Left)
	return err
}
