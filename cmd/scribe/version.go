package main

import (
	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/base/diag"
)

func (a *app) version() *cobra.Command {
	return a.local(&cobra.Command{
		Use:   "version",
		Short: "Print the version of this program",
		Long:  `Version prints what this program was built from. It asks no node.`,
		Example: `  scribe version
  scribe version --json`,
		Args: cobra.NoArgs,
	}, func([]string) error {
		info := diag.ReadBuildInfo()
		return a.told(struct {
			Version  string `json:"version"`
			Revision string `json:"revision,omitempty"`
			Go       string `json:"go"`
		}(info), "scribe version %s", info)
	})
}

// local gives its body to a command that asks no node.
func (a *app) local(cmd *cobra.Command, body func(args []string) error) *cobra.Command {
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		a.began = true
		return body(args)
	}
	return cmd
}

// addBuiltins adds cobra's own commands, with examples. They print no JSON, and say so.
func (a *app) addBuiltins(root *cobra.Command) {
	root.SetOut(a.stdout) // completion keeps the writer that it finds
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "help":
			cmd.Example = "  scribe help put"
		case "completion":
			cmd.Example = "  source <(scribe completion bash)"
			for _, shell := range cmd.Commands() {
				shell.Example = "  scribe completion " + shell.Name()
			}
		default:
			continue
		}
		cmd.PersistentPreRunE = func(*cobra.Command, []string) error {
			if a.json {
				return &usageError{cmd.Name() + " has no --json"}
			}
			return nil
		}
	}
}
