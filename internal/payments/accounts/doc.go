// Package accounts defines the rules of a book, which docs/reference/format/accounts.md specifies. A book
// is a prefix of transfer records together with its accounts, their units and their bounds.
//
// The node checks every write with [Table.CheckWrite] before it proposes the write. The audit and the
// books check the stored records with [Book.CheckRecord], so all three apply the same rules.
//
// The package performs no I/O. A Book and a Table are immutable, and safe for concurrent use.
//
// # Invariants
//
//   - In a book that the node decides, every add gets the book's limits, which applying it enforces together
//     with the account's terms. Other books only demand that a transfer states the bounds.
//   - An account has one unit for as long as its book exists.
//   - An account's key with transfer.HeldSuffix holds the sum of that account's open holds.
//   - An open hold can always be voided: its closing's key is free, and no bound applies to the refund.
package accounts
