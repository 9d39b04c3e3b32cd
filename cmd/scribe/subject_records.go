package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

func newSubjectRecordsCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	var subject subjectFlags
	var trust trustFlags
	cmd := &cobra.Command{
		Use:   "records SUBJECT",
		Short: "List a person's records for an access request",
		Long: `Records lists every version that is encrypted for SUBJECT, oldest first. With
--json, the list includes the values that are not erased. A name requires the
admin role or a tenant's access key, and only entries under the access key's
prefixes are listed. Segments from before feature level 7 are read in full.

With --verifier-key, each entry is proven. That the list is complete is the server's claim.`,
		Example: subjectExample + "  scribe subject records customer-7 --json",
		Args:    subject.checkArgs,
	}
	subject.addFlags(cmd)
	trust.addFlags(cmd)
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if err := trust.apply(env, exit, c); err != nil {
			return err
		}
		records := c.SubjectRecords(ctx, subject.parse(args[0]), client.SubjectRecordsOptions{KeysOnly: !out.json})
		return out.printEntriesTo(out.stdout, records, nil, 0)
	})
}
