// Package reconcile compares a lost region's unreplicated writes (its tail) with what has been
// written since, and appends the selected ones. It is a client of the ledger and stores all of its
// state there, under Prefix (see docs/reference/format/tail.md).
//
// [Open] copies and verifies the tail, then compares leaf hashes to find where the histories
// diverge. [Tail.Show] and [Tail.Append] group the remaining entries into writes (writes.go), find
// those that clients have repeated (retries.go), and process them in windows. For each window they
// look up the keys, and the planner (plan.go) decides what is appended, skipped or reported.
// After several failovers, [ForEach] orders the writes of all tails (sequence.go).
//
// # Invariants
//
//   - Each appended version has a companion entry that records its origin, and is written only if
//     that companion does not exist. A run can therefore be interrupted, repeated or run
//     concurrently with another. A write too large to share a batch with its companions gets the
//     same guarantee in several steps (large.go).
//   - The versions of a write are appended in one batch, or not at all.
//   - A write is appended together with its idempotency key, and only if the key is unused. It
//     therefore takes effect once, whether its client retries before, during or after the run.
//   - No version is appended on top of the retry of a later write of the same or a linked tail.
//     Instead, the version's whole write is skipped. If such a retry could still arrive, the
//     version is appended only on the condition that its key is unchanged.
//   - With Unchanged, each version is written on the condition that its key has not changed since
//     it was looked up. A transaction also has the condition that its reads are unchanged (reads.go).
//   - With any choice, a balance is appended only on top of the version that it was derived from.
//     A transfer's record likewise never replaces a newer version, and is never replaced.
//   - In a book, a transfer's balances are appended as the adds of its record (books.go). A write that
//     breaks the book's rules is skipped, and holds back the later writes of its balances.
//   - A change of an account's terms is appended like any balance, and is reported even then (terms.go).
//   - The versions of a key are appended in order. The ledger's own entries are never appended.
//   - Only one window of values is in memory at a time.
package reconcile
