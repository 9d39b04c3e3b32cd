package main

import (
	"encoding/json"
	"flag"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

var referenceFile = flag.String("reference", "", "write the commands as JSON to this `FILE`, for make site")

// A commandReference describes a command or a help topic. internal/tools/site turns it into a page.
type commandReference struct {
	Path     string             `json:"path"`
	Group    string             `json:"group"`
	Usage    string             `json:"usage"` // empty for a help topic
	Aliases  []string           `json:"aliases"`
	Short    string             `json:"short"`
	Long     string             `json:"long"`
	Example  string             `json:"example"`
	Flags    []flagReference    `json:"flags"`
	Commands []commandReference `json:"commands"`
}

type flagReference struct {
	Name      string `json:"name"`
	Shorthand string `json:"shorthand"`
	Value     string `json:"value"` // the placeholder, which is empty for a boolean
	Default   string `json:"default"`
	Usage     string `json:"usage"`
}

// TestEveryCommandHasAReference checks that the site can describe every command and flag. With
// -reference, it also writes the descriptions.
func TestEveryCommandHasAReference(t *testing.T) {
	env := &environment{stderr: io.Discard, getenv: func(string) string { return "" }}
	reference := describeCommand(t, newApp(env, io.Discard, "").newRootCommand())
	if *referenceFile == "" {
		return
	}

	encoded, err := json.Marshal(reference)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(*referenceFile, encoded, 0o666); err != nil {
		t.Fatal(err)
	}
}

// describeCommand describes cmd and the commands below it, except hidden and deprecated ones.
func describeCommand(t *testing.T, cmd *cobra.Command) commandReference {
	if cmd.Short == "" {
		t.Errorf("%s has no summary", cmd.CommandPath())
	}
	reference := commandReference{
		Path:    cmd.CommandPath(),
		Group:   groupTitle(cmd),
		Aliases: cmd.Aliases,
		Short:   cmd.Short,
		Long:    cmd.Long,
		Example: cmd.Example,
		Flags:   describeFlags(t, cmd),
	}
	if !cmd.IsAdditionalHelpTopicCommand() {
		reference.Usage = cmd.UseLine()
	}

	for _, child := range cmd.Commands() {
		if !child.Hidden && child.Deprecated == "" {
			reference.Commands = append(reference.Commands, describeCommand(t, child))
		}
	}
	return reference
}

// groupTitle returns the heading under which the parent of cmd lists it, or "" if there is none.
func groupTitle(cmd *cobra.Command) string {
	if cmd.IsAdditionalHelpTopicCommand() {
		return "Help topics"
	}
	if !cmd.HasParent() {
		return ""
	}
	for _, group := range cmd.Parent().Groups() {
		if group.ID == cmd.GroupID {
			return group.Title
		}
	}
	return ""
}

// describeFlags describes the flags that cmd declares itself.
func describeFlags(t *testing.T, cmd *cobra.Command) (flags []flagReference) {
	zeroValues := []string{"false", "0", "0s", "[]"}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		if f.Usage == "" {
			t.Errorf("%s --%s has no description", cmd.CommandPath(), f.Name)
		}

		value, usage := pflag.UnquoteUsage(f)
		reference := flagReference{Name: f.Name, Shorthand: f.Shorthand, Value: value, Usage: usage}
		if !slices.Contains(zeroValues, f.DefValue) {
			reference.Default = f.DefValue
		}
		flags = append(flags, reference)
	})
	return flags
}
