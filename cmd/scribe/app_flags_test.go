package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func TestEveryFlagRejectsAnEmptyValue(t *testing.T) {
	server, cli := newTestCLI(t)
	var allowed []string
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		words := strings.Fields(cmd.CommandPath())[1:]
		check := func(f *pflag.Flag) {
			if canBeEmpty(cmd, f.Name) {
				allowed = append(allowed, strings.Join(words, " ")+" --"+f.Name)
				return
			}
			forms := [][]string{{"--" + f.Name + "="}}
			if f.Shorthand != "" && f.NoOptDefVal == "" {
				forms = append(forms, []string{"-" + f.Shorthand, ""})
			}
			for _, form := range forms {
				code, _, stderr := cli.run(slices.Concat(words, form)...)
				if code != exitUsage || !strings.Contains(stderr, "--"+f.Name+" is empty") {
					t.Errorf("%s %q: exit %d, %s", cmd.CommandPath(), form, code, stderr)
				}
			}
		}
		cmd.LocalFlags().VisitAll(check)
		if inherited := cmd.InheritedFlags().Lookup("endpoint"); inherited != nil {
			check(inherited)
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(newApp(&environment{}, io.Discard, "").newRootCommand())

	if server.last != nil {
		t.Errorf("a command has sent %s", server.last.URL)
	}
	want := []string{"entries --prefix", "evidence --prefix", "history --after", "index query --after", "index query --eq",
		"put --content-type", "range --after", "range --end", "range --prefix", "range --start",
		"verify --end", "verify --prefix", "verify --start", "verify --value", "watch --prefix"}
	if slices.Sort(allowed); !slices.Equal(allowed, want) {
		t.Errorf("these flags can be empty: %q", allowed)
	}
}

func TestEmptyValueIsFoundInEveryForm(t *testing.T) {
	_, cli := newTestCLI(t)
	for _, args := range [][]string{
		{"put", "a", "-5", "--idempotency-key", ""},
		{"--endpoint", "", "get", "a"},
		{"verify", "a", "--verifier-key", ""},
		{"books", "--accounts", "a/", "--accounts", "", "--records", "t/"},
	} {
		if code, _, stderr := cli.run(args...); code != exitUsage || !strings.Contains(stderr, " is empty") {
			t.Errorf("%q: exit %d, %s", args, code, stderr)
		}
	}

	cli.mustRun("put", "a", "")
	cli.mustRun("put", "a", "--", "--subject=")
	cli.mustRun("ls", "--prefix", "", "--after", "")
}

func TestEmptyPrefixArgumentSendsNothingAway(t *testing.T) {
	_, cli := newTestCLI(t)
	for _, command := range []string{"export", "forward"} {
		if code, _, stderr := cli.run(command, ""); code != exitUsage || !strings.Contains(stderr, "the prefix is empty") {
			t.Errorf("%s: exit %d, %s", command, code, stderr)
		}
	}
}
