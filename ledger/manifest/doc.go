// Package manifest defines the durable form of the replicated state: the list of segments, and the
// state machine's state at the last seal point. A manifest also serves as the Raft snapshot. See
// docs/reference/format/manifest.md for the encoding.
//
// The state at the seal point includes the [IdempotencyWindow], which remembers recent writes that
// had an idempotency key so that a retry returns the original receipt and appends nothing. Every
// member adds the same writes in the same order, and [EncodeKeyedWrites] encodes them for the
// manifest.
//
// # Invariants
//
//   - A [State] is immutable once it is shared. Edits return a new State that shares the unchanged
//     parts, so readers are unaffected. Callers must not modify a State, or its slices, after
//     passing it to or receiving it from this package.
//   - Segments are contiguous from seq 0, with no gaps or overlaps.
//   - The frontier, members, idempotency window and last timestamp are as of the seal point, not
//     the time of writing. Log replay starts after AppliedIndex.
//   - The encoding is deterministic: equal states encode to equal bytes on every member.
//
// The package performs no I/O, reads no clock and starts no goroutines. State treats its Frontier,
// Members and Idempotency fields as opaque bytes.
package manifest
