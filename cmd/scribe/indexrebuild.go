package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

func newIndexRebuildCommand(run *runner, out *printer) *cobra.Command {
	build := &indexBuild{out: out}
	cmd := &cobra.Command{
		Use:   "rebuild NAME",
		Short: "Make an index account for every document",
		Long: `Rebuild upgrades an index that was added before feature level 6. Such an index
omits every document that is encrypted, or in which a field is missing, of
another type or too long. After the rebuild, a query either finds those documents
or states how many it does not cover.

With --clear, rebuild also indexes the leading fields of encrypted values. The
index answers queries throughout, and it is safe to repeat the command.`,
		Example: `  scribe index rebuild by-customer
  scribe index rebuild by-customer --clear customer.id`,
		Args: cobra.ExactArgs(1),
	}
	build.addFlags(cmd)
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		x, err := c.RebuildIndex(ctx, args[0], build.clear...)
		if err != nil {
			return err
		}
		return build.finish(ctx, c, x, "rebuilding")
	})
}

// describeOmissions completes the sentence "the answer ..." for a query that is not complete.
func describeOmissions(v client.IndexCoverage) string {
	if v.Uncovered == 0 {
		return "may be incomplete: it does not account for documents whose key is too long for an index row (about 4,060 bytes) " +
			"or, without a supplement, that are encrypted, not JSON, or lack a usable value in an indexed field"
	}
	count := humanize.Count(int(v.Uncovered), "document", "documents")
	if !v.Exact {
		count = "at least " + count
	}
	return fmt.Sprintf("may be incomplete: it does not cover %s that the index cannot evaluate "+
		"(encrypted, not JSON, or without a usable value in a queried field)", count)
}

// noteOmissions warns if the answer to a query is not complete.
func (pr *printer) noteOmissions(name string, v client.IndexCoverage) {
	if !v.IsComplete() {
		fmt.Fprintf(pr.stderr, "scribe: the answer %s; see scribe index status %s\n", describeOmissions(v), name)
	}
}
