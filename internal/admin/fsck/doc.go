// Package fsck checks an offline data directory, or a ledger's archive in an object store, for
// corruption. It reports the location of each problem, what is lost, and the remedy. See
// docs/operations/troubleshooting.md for usage.
//
// [Check] verifies:
//   - every checksum in the segments, the log and the manifest;
//   - the order and coverage of keys and seqs, and each segment's index, filter and seq index;
//   - every leaf hash and root, recomputed from the entries;
//   - the ledger tree nodes stored in the segments, and the manifest's frontier;
//   - that the segments are contiguous and match the manifest;
//   - the ledger's segment records (op 3), both in the segments and in the log;
//   - the roots that the members agreed on, as far as the log still has them;
//   - that the log is complete, belongs to this node, and continues where the manifest ends.
//
// Invariants:
//   - Nothing is written, created, truncated or removed, and previously cached data is not trusted.
//   - Corruption in one file never hides corruption in another. Within a file, the check continues
//     wherever the format allows.
//   - Crash artifacts (a torn tail, a temporary file, a segment that was built but not installed)
//     are not corruption.
//   - Memory use levels off: a window of leaf hashes, a block cache, a bounded number of segment
//     records and the log's index.
//
// Check starts no goroutines. The caller must ensure that no process writes to the directory during
// the check.
//
// [CheckBucket] checks an archive, even while a cluster is publishing to it. It verifies the size,
// SHA-256 and contents of every object in the newest manifest, checks tiles, checkpoints and
// pointers against the entries and each other, and reports any other objects. An object that the
// store fails to return is unreadable, not corrupt; an object that is returned correctly on a retry
// is not reported as either. CheckBucket reads chunks and tiles concurrently and waits for its
// goroutines before returning. It additionally uses 40 MiB for chunks, and holds the names of all
// segments, manifests and checkpoints.
//
// [CheckIncrementally] checks what is new in an archive, and a rotating share of the rest. See
// incremental.go for its design.
package fsck
