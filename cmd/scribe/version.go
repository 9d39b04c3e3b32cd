package main

import (
	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/base/diag"
)

// versionCmd implements scribe version.
type versionCmd struct {
	out *printer
}

func newVersionCommand(run *runner, out *printer) *cobra.Command {
	vc := &versionCmd{out: out}
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version of this binary",
		Long:  `Version prints the build information of this binary. It does not contact a node.`,
		Example: `  scribe version
  scribe version --json`,
		Args: cobra.NoArgs,
	}
	return run.withoutClient(cmd, vc.run)
}

func (vc *versionCmd) run([]string) error {
	info := diag.ReadBuildInfo()
	return vc.out.printResult(struct {
		Version  string `json:"version"`
		Revision string `json:"revision,omitempty"`
		Go       string `json:"go"`
	}(info), "scribe version %s", info)
}
