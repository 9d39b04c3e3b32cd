package main

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

func newRegionCommand(run *runner, env *environment, conn *connector, prompt *prompter, out *printer) *cobra.Command {
	cmd := newRegionStatusCommand(run, out)
	cmd.AddCommand(
		newRegionFailoverCommand(run, prompt, out),
		newRegionFailbackCommand(run, env, conn, prompt, out),
		newRegionTailCommand(run, env, conn, out))
	return cmd
}

// regionCell returns text as a cell in the region column, followed by a tab. It returns "" if no
// member has a region, which omits the column.
func regionCell(members []client.Member, text string) string {
	if !slices.ContainsFunc(members, func(m client.Member) bool { return m.Region != "" }) {
		return ""
	}
	return humanize.Address(text) + "\t"
}
