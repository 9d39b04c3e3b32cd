// Package wal stores the Raft log on disk. Entries and hard states form one stream of checksummed
// records in preallocated, memory-mapped files. It is the system's only write-ahead log and
// implements raft.LogReader. docs/reference/format/wal.md describes the format and the states that
// a crash can leave.
//
// Each batch ends with a marker record. Once the batch is durable, a note record is written after
// the marker to record that fact.
//
// Invariants:
//
//   - Append returns nil only when the whole batch is durable. After a crash, an unacknowledged
//     batch is recovered either completely or not at all.
//   - A batch is written only after the previous one is durable. Recovery depends on this: invalid
//     bytes are a torn tail only if no later record proves that they were synced. Otherwise they
//     are corruption, which is reported as a *vfs.CorruptError and never truncated.
//   - Durable bytes are never overwritten while their file is part of the log. A conflicting entry
//     is a new record that supersedes the old ones. If anything but zeros follows the last batch,
//     the log continues in a new file; on a full disk, Open zeroes those bytes instead.
//   - A log file receives its name only after its header is durable. File IDs are consecutive and
//     never reused.
//   - A log belongs to one member, which is recorded in every file. Opening another member's log
//     fails with an *OwnerError.
//   - After a failed write or sync, the log rejects all further writes with ErrPoisoned.
//   - The in-memory index uses 12 bytes per entry and 16 per term change. Entries are read from the
//     mapping.
//
// The package starts no goroutines. One goroutine appends, while reads, Trim and Prepare may run
// concurrently. The caller must not open a directory twice (the node locks its data directory) or
// put other files in it. After ErrPoisoned the caller must exit, so that the next Open verifies the
// files on disk.
//
// Two failures are undetectable: deletion of the newest files, and corruption of acknowledged bytes
// in the sector that the drive was writing when the power failed.
package wal
