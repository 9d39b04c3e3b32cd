// Package reconcile compares a lost region's unreplicated writes (its tail) with what has been
// written since, and appends the selected ones. It is a client of the ledger and stores all of its
// state there, under Prefix (see docs/reference/format/tail.md).
//
// [Open] copies and verifies the tail, then compares leaf hashes to find where the histories
// diverge. [Tail.Show] and [Tail.Append] process the rest in windows: they read the entries and
// look up their keys, and Append then plans a batch and writes it.
//
// # Invariants
//
//   - Each appended version has a companion entry that records its origin, and is written only if
//     that companion does not exist. A run can therefore be interrupted, repeated or run
//     concurrently with another. A value too large for a batch gets the same guarantee in several
//     steps (large.go).
//   - With Unchanged, each version is written on the condition that its key has not changed since
//     it was looked up.
//   - The versions of a key are appended in order. The ledger's own entries are never appended.
//   - Only one window is in memory at a time, regardless of the sizes of the tail and the ledger.
package reconcile
