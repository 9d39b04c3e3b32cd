package main

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

// takesKey says that the first argument of a command is a key, or a prefix of keys.
func takesKey(cmd *cobra.Command) bool {
	words := strings.Fields(cmd.Use)
	return len(words) > 1 && slices.Contains([]string{"KEY", "PREFIX"}, strings.Trim(words[1], "[]"))
}

// keepDashes moves arguments that begin with a dash and cannot be flags behind a "--": -5, '- milk', -----BEGIN. What may be a
// mistyped flag stays an error, since a value is appended for good.
func keepDashes(root *cobra.Command, args []string) []string {
	cmd, _, err := root.Find(args)
	if err != nil || cmd.Parent() != root || !takesKey(cmd) || slices.Contains(args, "--") {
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
		if f != nil && f.NoOptDefVal == "" { // the next argument is its value
			if i++; i == len(args) {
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

// flagError says how an argument gets past the parser of flags.
func flagError(cmd *cobra.Command, err error) error {
	if takesKey(cmd) {
		return &usageError{err.Error() + " (a key or value that looks like a flag goes behind --)"}
	}
	return err
}

// Bounds of one completion, for which a person waits.
const (
	completionTimeout = 2 * time.Second
	completionPage    = 100
	maxCompletions    = 500
)

func (cn *connector) completeKey(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	directive := cobra.ShellCompDirectiveNoFileComp
	if len(args) > 0 || cmd.Flags().Changed("bucket") {
		return nil, directive
	}
	cn.env.stdin = strings.NewReader("") // the terminal is the shell's, so --key-from - must not wait for it
	c, err := cn.newClient(client.Options{Rounds: 1})
	if err != nil {
		return nil, directive
	}
	defer c.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	// Keys are anybody's bytes, and shells expand what they are offered.
	harmless := regexp.MustCompile(`^[\pL\pN/@%+=:,.-][\pL\pN/@%+=:,._-]*$`)
	names := slices.DeleteFunc(namesBelow(ctx, c, typed), func(name string) bool { return !harmless.MatchString(name) })
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, "/") }) {
		directive |= cobra.ShellCompDirectiveNoSpace
	}
	return names, directive
}

// namesBelow lists the keys with a prefix as a folder is listed: each up to its next slash. After an error it returns what it has.
func namesBelow(ctx context.Context, c *client.Client, prefix string) (names []string) {
	o := client.RangeOptions{Prefix: prefix, KeysOnly: true, PageSize: completionPage}
	for more := true; more; {
		more = false
		for e, err := range c.Range(ctx, o) {
			if err != nil || len(names) == maxCompletions {
				return names
			}
			if name, _, folder := strings.Cut(strings.TrimPrefix(e.Key, prefix), "/"); folder {
				names = append(names, prefix+name+"/")
				o.Start, more = prefix+name+"0", true // '0' follows '/', so the scan goes on behind the folder
				break
			}
			names = append(names, e.Key)
		}
	}
	return names
}
