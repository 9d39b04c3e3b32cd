package main

import (
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// An unset shell variable gives a flag an empty value, which most flags would take for their default: another
// ledger, no subject, no condition, or all keys. Every flag therefore rejects an empty value, unless
// canBeEmpty lists it.

// canBeEmpty reports whether the empty string is a meaningful value of a command's flag.
func canBeEmpty(cmd *cobra.Command, flag string) bool {
	var meaningful []string
	switch cmd.CommandPath() {
	case "scribe range":
		// A list only prints its result. The empty prefix covers all keys, and the first page has no cursor.
		meaningful = []string{"prefix", "start", "end", "after"}
	case "scribe entries", "scribe watch":
		meaningful = []string{"prefix"}
	case "scribe history":
		meaningful = []string{"after"}
	case "scribe index query":
		meaningful = []string{"after", "eq"} // A field can hold the empty string.
	case "scribe verify":
		meaningful = []string{"prefix", "start", "end", "value"}
	case "scribe evidence":
		meaningful = []string{"prefix"} // The node asks for a confirmation.
	case "scribe put":
		meaningful = []string{"content-type"}
	}
	return slices.Contains(meaningful, flag)
}

// checkEmptyFlags returns a usage error if args give one of cmd's flags an empty value that it does not allow.
// It parses args itself, because a flag's Value does not have to keep its text.
func checkEmptyFlags(cmd *cobra.Command, args []string) (empty error) {
	flags := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.SetNormalizeFunc(cmd.Flags().GetNormalizeFunc())
	flags.AddFlagSet(cmd.LocalFlags())
	flags.AddFlagSet(cmd.InheritedFlags())

	// Cobra reports the other errors of the command line.
	_ = flags.ParseAll(args, func(f *pflag.Flag, value string) error {
		if value == "" && !canBeEmpty(cmd, f.Name) {
			empty = &usageError{"--" + f.Name + " is empty, as after an unset shell variable; give it a value, or omit the flag"}
		}
		return empty
	})
	return empty
}

// checkPrefixArgument applies the same rule to the optional argument that stands for --prefix.
func checkPrefixArgument(cmd *cobra.Command, args []string) error {
	if slices.Contains(args, "") {
		return &usageError{"the prefix is empty, as after an unset shell variable; give it a value, or omit it"}
	}
	return cobra.MaximumNArgs(1)(cmd, args)
}
