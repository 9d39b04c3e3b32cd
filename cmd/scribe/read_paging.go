package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

// pagingFlags continue a query, a range or a history in a later command.
type pagingFlags struct {
	after      string
	showCursor bool
	cursor     string // of the last entry
}

func (f *pagingFlags) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.after, "after", "", "continue the same list, in the same snapshot, after the entry with this `CURSOR`")
	cmd.Flags().BoolVar(&f.showCursor, "show-cursor", false, "print the cursor of the last entry to standard error, as --limit does on a terminal")
}

// begin returns the options for a list with this limit.
func (f *pagingFlags) begin(pr *printer, limit uint64) client.Paging {
	if f.showCursor || (limit > 0 && pr.isTerminal(pr.stderr)) {
		return client.Paging{After: f.after, Cursor: &f.cursor}
	}
	return client.Paging{After: f.after}
}

// report prints the cursor of the last entry, unless the list has failed before its end.
func (f *pagingFlags) report(pr *printer, err *error) {
	hasEnded := *err == nil || errors.Is(*err, client.ErrIncomplete)
	if f.cursor != "" && hasEnded {
		fmt.Fprintf(pr.stderr, "scribe: continue with --after %s\n", f.cursor)
	}
}
