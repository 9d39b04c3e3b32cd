// Package terms defines an account's own bounds and state, and decides whether an add may change a balance.
// docs/reference/format/accounts.md specifies both. The package performs no I/O.
//
// Applying a command, the audit and the Go client all decide with [Add.Decide]. Its results, and the text of
// [Terms.String], are part of the meaning of the log: members that disagreed about them would diverge.
package terms
