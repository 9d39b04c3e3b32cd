package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

// rootHelpIntro opens scribe --help. It fits on one screen, and has only what a first user needs.
const rootHelpIntro = `Scribe writes to, reads from, verifies and administers a Scribe Ledger.

To begin, start a node with scribe-node. Then, in another terminal:

  scribe put greeting hello    Write a value
  scribe get greeting          Read it
  scribe verify greeting       Prove that it is in the ledger
  scribe history greeting      List the key's versions
  scribe help put              Show a command's flags and examples

Commands contact ` + client.DefaultEndpoint + `. For another ledger, pass --endpoint,
or save its address and your access key with scribe login.

Each write appends an entry to the ledger. The entry's position is its seq,
which starts at 0: the output "entry 12" means the entry with seq 12. The
entries of one key are that key's versions. A KEY argument is used byte for byte.`

const exitStatusHelp = `
Exit status:
  0  success
  1  failure, including not found and failed verification
  2  usage error
  5  fsck or scrub found corruption, or audit or verify --verifier-key found a violation

With --detailed-exit-codes, these replace status 1:
  3  not found
  4  conflict
  6  unavailable
  7  the outcome of a write is unknown
  8  the server or archive is behind
  9  the file was made by a newer version of scribe
 10  a restore or failover has lost verified entries
`

// helpWidth is the number of columns that a line of help may have, unless it is an example.
const helpWidth = 100

// globalFlagsHint replaces the global flags in the help of every command but the root.
const globalFlagsHint = `Use "scribe --help" for the global flags, such as --endpoint and --json.`

// setUpHelp sets the layout of the help of root and its commands. Only the help of root ends with the
// exit statuses.
func setUpHelp(root *cobra.Command) {
	annotateFlagGroups(root)
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		_, err := fmt.Fprint(cmd.OutOrStderr(), formatUsage(cmd))
		return err
	})

	printHelp := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		printHelp(cmd, args)
		switch {
		case cmd == root:
			fmt.Fprint(cmd.OutOrStdout(), exitStatusHelp)
		case cmd.IsAdditionalHelpTopicCommand():
			// Cobra prints only the description of a topic.
			fmt.Fprintf(cmd.OutOrStdout(), "Examples:\n%s\n", cmd.Example)
		}
	})
}

// formatUsage returns the help that follows the description of cmd. The man pages are made from this
// text, by internal/tools/dist.
func formatUsage(cmd *cobra.Command) string {
	var text strings.Builder
	addSection := func(heading, lines string) {
		if lines != "" {
			fmt.Fprintf(&text, "%s:\n%s\n\n", heading, strings.TrimSuffix(lines, "\n"))
		}
	}

	var forms string
	if cmd.Runnable() {
		forms += "  " + cmd.UseLine() + "\n"
	}
	if cmd.HasAvailableSubCommands() {
		forms += "  " + cmd.CommandPath() + " [command]\n"
	}
	addSection("Usage", forms)
	if len(cmd.Aliases) > 0 {
		addSection("Aliases", "  "+cmd.NameAndAliases())
	}
	addSection("Examples", cmd.Example)

	for _, group := range cmd.Groups() {
		addSection(strings.TrimSuffix(group.Title, ":"), formatCommands(cmd, group.ID))
	}
	if len(cmd.Groups()) > 0 {
		addSection("Additional Commands", formatCommands(cmd, ""))
	} else {
		addSection("Available Commands", formatCommands(cmd, ""))
	}
	addSection("Help Topics", formatTopics(cmd))

	for _, section := range listFlagSections(cmd) {
		addSection(section.heading, formatFlags(section.flags))
	}

	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&text, "Use \"%s [command] --help\" for more information about a command.\n", cmd.CommandPath())
	}
	if cmd.HasParent() {
		text.WriteString(globalFlagsHint + "\n")
	} else {
		text.WriteString("Use \"scribe help [topic]\" to read a topic.\n")
	}
	return text.String()
}

// formatCommands returns a line for each subcommand of cmd in a group.
func formatCommands(cmd *cobra.Command, groupID string) (lines string) {
	for _, sub := range cmd.Commands() {
		isListed := sub.IsAvailableCommand() || sub.Name() == "help"
		if isListed && sub.GroupID == groupID {
			lines += formatSummary(sub)
		}
	}
	return lines
}

// formatTopics returns a line for each help topic if cmd is the root or the help command.
func formatTopics(cmd *cobra.Command) (lines string) {
	for _, sub := range cmd.Commands() {
		switch {
		case sub.Name() == "help":
			lines += formatTopics(sub)
		case sub.IsAdditionalHelpTopicCommand():
			lines += formatSummary(sub)
		}
	}
	return lines
}

func formatSummary(cmd *cobra.Command) string {
	return fmt.Sprintf("  %-*s %s\n", cmd.NamePadding(), cmd.Name(), cmd.Short)
}

// usageHintKey is the annotation whose text follows each usage error of a command.
const usageHintKey = "usage-hint"
