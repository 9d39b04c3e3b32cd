package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// hasKeyArg reports whether the first argument of cmd is a key or a key prefix.
func hasKeyArg(cmd *cobra.Command) bool {
	words := strings.Fields(cmd.Use)
	return len(words) > 1 && slices.Contains([]string{"KEY", "PREFIX"}, strings.Trim(words[1], "[]"))
}

// protectDashArgs inserts "--" before arguments that start with a dash but cannot be flags, such as
// -5, '- milk' or -----BEGIN. Anything that could be a mistyped flag remains an error, because a
// value is appended permanently.
func protectDashArgs(root *cobra.Command, args []string) []string {
	cmd, _, err := root.Find(args)
	if err != nil || cmd.Parent() != root || !hasKeyArg(cmd) || slices.Contains(args, "--") {
		return args
	}
	likeFlag := regexp.MustCompile(`^--?[a-zA-Z][\w-]*(=|$)`)
	var words, flags []string
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if len(arg) < 2 || arg[0] != '-' {
			words = append(words, arg)
			continue
		}
		short := cmd.Flags().ShorthandLookup(arg[1:2])
		if short == nil && !likeFlag.MatchString(arg) {
			words = append(words, arg)
			continue
		}
		flags = append(flags, arg)
		f := cmd.Flag(strings.TrimPrefix(arg, "--"))
		if len(arg) == 2 {
			f = short
		}
		if f != nil && f.NoOptDefVal == "" { // the next argument is the flag's value
			i++
			if i == len(args) {
				return args
			}
			flags = append(flags, args[i])
		}
	}
	if len(words) < 2 {
		return args
	}
	return slices.Concat(words[:1], flags, []string{"--"}, words[1:])
}

// flagError adds a hint on how to pass an access key, or an argument that looks like a flag.
func flagError(cmd *cobra.Command, err error) error {
	unknown := strings.TrimPrefix(err.Error(), "unknown flag: ")
	switch {
	case unknown == "--key" && cmd.Flags().Lookup("verifier-key") != nil:
		return &usageError{err.Error() + "; pass a verifier key with --verifier-key, or an access key with --access-key-file"}
	case unknown == "--key" || unknown == "--key-file" || unknown == "--key-from":
		return &usageError{err.Error() + accessKeyHint}
	case hasKeyArg(cmd):
		return &usageError{err.Error() + " (put -- before a key or value that looks like a flag)"}
	}
	return err
}

// explainUsage adds the cause and a remedy to err, which rejected the command line args. Cobra's
// errors have no types, so they are recognized by their text.
func explainUsage(cmd *cobra.Command, args []string, err error) error {
	for i, arg := range args {
		for _, flag := range []string{"--key", "--verifier-key"} {
			if (strings.HasPrefix(arg, flag+"=") || (i > 0 && args[i-1] == flag)) && hasAccessKey(arg) {
				return &usageError{flag + " does not accept an access key" + accessKeyHint}
			}
		}
	}
	if !cmd.HasSubCommands() && strings.HasPrefix(err.Error(), "unknown command") { // from cobra.NoArgs
		err = fmt.Errorf("accepts 0 arg(s), received %d", cmd.Flags().NArg())
	}
	if !strings.Contains(err.Error(), " arg(s), ") {
		return err
	}
	return fmt.Errorf("wrong number of arguments: %s %w; usage: %s", cmd.Name(), err, cmd.UseLine())
}

// hasAccessKey reports whether text contains an access key, or a part of one.
func hasAccessKey(text string) bool { return access.Redact(text) != text }

// Limits for one shell completion, which the user is waiting for.
const (
	completionTimeout = 2 * time.Second
	completionPage    = 100
	maxCompletions    = 500
)

func (cn *connector) completeKey(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 && strings.HasSuffix(cmd.Use, "KEY FILE...") {
		return nil, cobra.ShellCompDirectiveDefault
	}
	directive := cobra.ShellCompDirectiveNoFileComp
	if len(args) > 0 || cmd.Flags().Changed("bucket") {
		return nil, directive
	}
	cn.env.stdin = strings.NewReader("") // the shell owns the terminal, so --access-key-file - must not read it
	c, err := cn.newClient(client.Options{Rounds: 1})
	if err != nil {
		return nil, directive
	}
	defer c.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	// Keys are arbitrary bytes, and shells expand the completions they are given.
	harmless := regexp.MustCompile(`^[\pL\pN/@%+=:,.-][\pL\pN/@%+=:,._-]*$`)
	names := slices.DeleteFunc(listChildren(ctx, c, typed), func(name string) bool { return !harmless.MatchString(name) })
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, "/") }) {
		directive |= cobra.ShellCompDirectiveNoSpace
	}
	return names, directive
}

// listChildren lists the keys with a prefix like a directory, truncating each after its next slash.
// On error it returns the names found so far.
func listChildren(ctx context.Context, c *client.Client, prefix string) (names []string) {
	o := client.RangeOptions{Prefix: prefix, KeysOnly: true, PageSize: completionPage}
	for more := true; more; {
		more = false
		for e, err := range c.Range(ctx, o) {
			if err != nil || len(names) == maxCompletions {
				return names
			}
			if name, _, isDir := strings.Cut(strings.TrimPrefix(e.Key, prefix), "/"); isDir {
				names = append(names, prefix+name+"/")
				// '0' follows '/', so the scan resumes after this directory
				o.Start, more = prefix+name+"0", true
				break
			}
			names = append(names, e.Key)
		}
	}
	return names
}
