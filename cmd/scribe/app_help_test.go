package main

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestHelpOpensWithFirstSteps(t *testing.T) {
	_, c := newTestCLI(t)
	for _, args := range [][]string{{}, {"--help"}, {"help"}} {
		out := c.mustRun(args...)
		firstScreen := strings.Join(strings.Split(out, "\n")[:24], "\n")
		for _, want := range []string{"scribe-node", "scribe put", "scribe get", "scribe verify", "--endpoint", "seq"} {
			if !strings.Contains(firstScreen, want) {
				t.Errorf("scribe %q: the first screen lacks %q:\n%s", args, want, firstScreen)
			}
		}
		if !strings.HasSuffix(out, exitStatusHelp) {
			t.Errorf("scribe %q does not end with the exit statuses:\n%s", args, out)
		}
	}
	if out := c.mustRun("transfer", "--help"); !strings.Contains(out, "scribe pay") || strings.Contains(out, "Exit status") {
		t.Errorf("scribe transfer --help:\n%s", out)
	}
}

// listCommands returns cmd and all commands and topics below it.
func listCommands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		all = append(all, listCommands(sub)...)
	}
	return all
}

func newHelpRoot() *cobra.Command { return newLoggingApp(io.Discard, io.Discard).newRootCommand() }

func TestHelpFitsTerminal(t *testing.T) {
	_, c := newTestCLI(t)
	for _, cmd := range listCommands(newHelpRoot()) {
		path := cmd.CommandPath()
		help := c.mustRun(append(strings.Fields(path)[1:], "--help")...)

		if !strings.Contains(help, "Examples:\n"+cmd.Example) {
			t.Errorf("%s --help omits its examples:\n%s", path, help)
		}
		testkit.CheckFitsTerminal(t, path, strings.Replace(help, cmd.Example, "", 1))

		isForFirstUse := slices.Contains([]string{"scribe put", "scribe get", "scribe verify"}, path)
		if lines := strings.Count(help, "\n"); isForFirstUse && lines > 50 {
			t.Errorf("%s --help has %d lines, want at most 50; move text to a help topic", path, lines)
		}
	}
}

func TestHelpListsEveryFlagOnce(t *testing.T) {
	_, c := newTestCLI(t)
	flagLine := regexp.MustCompile(`(?m)^ {2,6}(?:-\w, )?--([\w-]+) `)
	for _, cmd := range listCommands(newHelpRoot()) {
		if cmd.IsAdditionalHelpTopicCommand() {
			continue
		}
		path := cmd.CommandPath()
		help := c.mustRun(append(strings.Fields(path)[1:], "--help")...)

		var got, want []string
		_, usage, _ := strings.Cut(help, "\nUsage:\n")
		for _, m := range flagLine.FindAllStringSubmatch(usage, -1) {
			got = append(got, m[1])
		}
		cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) { want = append(want, flag.Name) })
		if !cmd.HasParent() {
			want = append(want, "help", "version") // Cobra adds them when it runs a command.
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("%s --help lists the flags %q, want %q", path, got, want)
		}

		if strings.Contains(help, globalFlagsHint) != cmd.HasParent() {
			t.Errorf("%s --help must either list the global flags or refer to them:\n%s", path, help)
		}
	}
}

func TestLongListsOfFlagsAreGrouped(t *testing.T) {
	const maxListLength = 15

	grouped := 0
	for _, cmd := range listCommands(newHelpRoot()) {
		path := cmd.CommandPath()
		groups := flagGroups[path]
		if groups != nil {
			grouped++
		}

		for _, section := range listFlagSections(cmd) {
			var names []string
			section.flags.VisitAll(func(flag *pflag.Flag) { names = append(names, flag.Name) })
			if len(names) > maxListLength {
				t.Errorf("%s has %d flags under %q; divide them in flagGroups", path, len(names), section.heading)
			}
			if groups != nil && section.heading == "Flags" {
				t.Errorf("%s has flags without a group; add %q to flagGroups", path, names)
			}
		}

		for _, group := range groups {
			for name := range strings.FieldsSeq(group.names) {
				if cmd.Flags().Lookup(name) == nil {
					t.Errorf("flagGroups names --%s, which %s does not have", name, path)
				}
			}
		}
	}
	if grouped != len(flagGroups) {
		t.Errorf("only %d of the %d commands in flagGroups exist", grouped, len(flagGroups))
	}
}

func TestHelpTopics(t *testing.T) {
	_, c := newTestCLI(t)
	completing := *c
	completing.warns = true // Cobra reports the end of each completion on standard error.

	for topic, command := range map[string]string{
		archivesTopic: "range", auditingTopic: "audit", proofsTopic: "verify", verificationTopic: "get",
	} {
		if out := c.mustRun("help", topic); !strings.Contains(out, "\nExamples:\n") || strings.Contains(out, "Usage:") {
			t.Errorf("scribe help %s:\n%s", topic, out)
		}
		if !strings.Contains(c.mustRun("--help"), "\n  "+topic+" ") {
			t.Errorf("scribe --help does not list the topic %s", topic)
		}
		if !strings.Contains(c.mustRun("help", command), "scribe help "+topic) {
			t.Errorf("scribe help %s does not refer to the topic %s", command, topic)
		}
		if _, out, _ := completing.run("__complete", "help", topic[:3]); !strings.Contains(out, topic+"\t") {
			t.Errorf("the topic %s is not completed", topic)
		}

		// If a command had this name, the topic would hide its help.
		if code, _, stderr := c.run(topic); code != exitUsage || !strings.Contains(stderr, "unknown command") {
			t.Errorf("scribe %s: exit %d, %s", topic, code, stderr)
		}
	}
}

func TestHelpRejectsUnknownTopics(t *testing.T) {
	_, c := newTestCLI(t)
	for words, want := range map[string]string{
		"verificaton":  `"verificaton" (did you mean "verification"?);`,
		"statment":     `"statment" (did you mean "statement"?);`,
		"gett":         `"gett" (did you mean "get"?);`,
		"audi":         `"audi" (did you mean "audit" or "auditing"?);`,
		"key ad":       `"key ad" (did you mean "key add"?);`,
		"key proofs":   `"key proofs";`,
		"refrigerator": `"refrigerator";`,
	} {
		code, out, stderr := c.run(strings.Fields("help " + words)...)
		if code != exitUsage || out != "" || !strings.Contains(stderr, "unknown help topic "+want) {
			t.Errorf("scribe help %s: exit %d, output %q, error %q; want a usage error with %s", words, code, out, stderr, want)
		}
	}

	if _, _, stderr := c.run("help", ""); !strings.Contains(stderr, `unknown help topic "";`) {
		t.Errorf("an empty topic: %s", stderr)
	}
}

func TestHelpAcceptsEveryCommand(t *testing.T) {
	_, c := newTestCLI(t)
	for _, cmd := range listCommands(newHelpRoot()) {
		path := strings.Fields(cmd.CommandPath())[1:]
		if out := c.mustRun(append([]string{"help"}, path...)...); !strings.Contains(out, cmd.Example) {
			t.Errorf("scribe help %q prints another help:\n%s", path, out)
		}
	}

	if c.mustRun("help", "put", "greeting") != c.mustRun("help", "put") {
		t.Error("scribe help put does not ignore the command's arguments")
	}
}
