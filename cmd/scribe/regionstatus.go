package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

func (a *app) regionStatus() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "region",
		Short: "Tell how the regions are",
		Long:  `Region lists the members with their regions.`,
		Example: `  scribe region
  scribe region --json`,
		Args: cobra.NoArgs,
	}
	return a.commandWith(cmd, impatient(), func(ctx context.Context, c *client.Client, _ []string) error {
		members, err := c.Members(ctx)
		if err != nil {
			return err
		}
		return a.memberList(members)
	})
}
