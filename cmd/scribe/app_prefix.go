package main

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

// A prefixGuard checks the prefixes of a command that gives their keys to somebody: in an evidence
// file, to an access key or to a tenant.
type prefixGuard struct{ allowsPartial bool }

func (g *prefixGuard) addFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&g.allowsPartial, "partial-prefix", false, "accept a --prefix that does not end with a separator, such as /")
}

// check returns a usage error for a prefix that probably covers other keys than the user means.
func (g *prefixGuard) check(prefixes ...string) error {
	for _, prefix := range prefixes {
		if strings.TrimSpace(prefix) != prefix {
			return &usageError{fmt.Sprintf("--prefix %q begins or ends with a blank; remove it", prefix)}
		}

		last, _ := utf8.DecodeLastRuneInString(prefix)
		endsInsideName := unicode.In(last, unicode.Letter, unicode.Number, unicode.Mark)
		if endsInsideName && !g.allowsPartial {
			return &usageError{fmt.Sprintf("--prefix %q also covers keys such as %q; end it with its separator, as in %q, "+
				"or confirm it with --partial-prefix", prefix, prefix+"1/", prefix+"/")}
		}
	}
	return nil
}

// checkRange is like check for the keys of an evidence file, which an empty prefix does not limit.
func (g *prefixGuard) checkRange(prefix, start, end string) error {
	selectsAll := prefix == "" && start == "" && end == ""
	if selectsAll && !g.allowsPartial {
		return &usageError{"an empty prefix, as after an unset shell variable, puts all keys into the file; " +
			"give it a value, or confirm it with --partial-prefix"}
	}
	return g.check(prefix)
}
