// Package reconcile shows the writes that only a lost region had beside what was written since, and appends those that are chosen. It is
// a client of the ledger, and keeps all that it knows there, below Prefix (docs/reference/format/tail.md).
//
//	Open: copy the tail and check it → compare leaf hashes until the histories part
//	Show, Append: read a window of entries → look up their companions and keys → plan a batch, which is pure → write it
//
// # Invariants
//
//   - Each version that is appended has a companion that names its origin, and is written only if it has none. So a run may be cut short,
//     repeated, or run beside another. A value that fits into no batch takes several steps to the same end (large.go).
//   - With Unchanged each version is written on the condition that its key has had no version since it was looked up.
//   - The versions of a key are appended in their order. What the ledger itself wrote is never appended.
//   - Memory holds one window, whatever the sizes of tail and ledger.
package reconcile
