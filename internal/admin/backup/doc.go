// Package backup copies a running ledger into an archive through a single HTTP response, and
// restores an archive to a data directory. See docs/operations/backup.md for usage.
//
// A node opens a Snapshot and streams it as a tar file with these files, in order:
//
//	ledger.json   the archive's identity
//	checkpoint    covering exactly the snapshot's entries
//	manifest      the state at a seal point, in the on-disk format
//	nodes         the root of each full tile of 256 leaves
//	leaves        the leaf hashes, starting at the tile where the existing backup ends
//	segments/…    each segment that the backup lacks, under its object name
//
// If a segment cannot be opened, the stream ends with a file named "error" that contains the
// reason.
//
// Invariants:
//
//   - A node keeps no backup state after the request, and contacts only other members and its own
//     store to serve it.
//   - Take writes nothing to the store until it has verified that the snapshot's tree extends the
//     published one.
//   - Take publishes last, so the previous backup remains intact if Take is interrupted. The
//     archive has no owner.
//   - Restore only reads the archive, and the resulting directory does not depend on it.
//
// The only goroutines are those of archive.Publish, which exit before Take returns.
package backup

// The files of a snapshot other than its segments.
const (
	identityFile   = "ledger.json"
	checkpointFile = "checkpoint"
	manifestFile   = "manifest"
	nodesFile      = "nodes"
	leavesFile     = "leaves"
	errorFile      = "error"
)
