package main

import (
	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/base/keyprefix"
)

// addPartialPrefixFlag adds the flag that confirms a prefix which package keyprefix would reject.
func addPartialPrefixFlag(cmd *cobra.Command, isConfirmed *bool) {
	cmd.Flags().BoolVar(isConfirmed, "partial-prefix", false, "accept a prefix that does not end with a separator, such as /")
}

// checkListedPrefix applies the node's check to the prefix of an export or a delete. The node sees only
// their plain lists, which can have any prefix.
func checkListedPrefix(prefix string, isConfirmed bool) error {
	if err := keyprefix.Check(prefix, keyprefix.Selection, isConfirmed); err != nil {
		return &usageError{err.Error() + ", or confirm it with --partial-prefix"}
	}
	return nil
}
