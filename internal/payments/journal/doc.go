// Package journal replays a ledger's entries in seq order, and attributes each change of a balance to a
// transfer. It performs no I/O, and trusts the entries that it is given.
//
// A [Journal] does the accounting for scribe books. A [RuleCheck] uses a Journal to check the account
// rules for scribe audit, and [CheckRules] does so for entries in memory.
//
// No hash covers the extent of a batch. A record's data and adds are therefore the entries at their
// places after the record, whichever batch has written them.
package journal
