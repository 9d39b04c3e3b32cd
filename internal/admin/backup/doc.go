// Package backup copies a running ledger into an archive through a single HTTP response, and
// restores an archive to a data directory. See docs/operations/backup.md for usage.
//
// A node opens a Snapshot and streams it as a tar file with these files, in order:
//
//	ledger.json   the archive's identity, and the node's cluster and stores
//	checkpoint    covering exactly the snapshot's entries
//	manifest      the state, in the on-disk format
//	nodes         the root of each full tile of 256 leaves
//	leaves        the leaf hashes, starting at the tile where the existing backup ends
//	keys          on request, any number of files with the key store objects that the backup lacks
//	keys-end      after them
//	windows/…     on request, each part of the idempotency window that the backup lacks
//	segments/…    each segment that the backup lacks, under its object name
//
// A file named "error" contains the reason why something cannot be read, and takes the place of a
// segment or of keys-end. In the second case, another series of keys files follows. It has only the
// names of the keys that values need.
//
// Invariants:
//
//   - A node keeps no backup state after the request, and contacts only other members and its own
//     store to serve it.
//   - Take writes nothing until it has verified that the snapshot's tree extends the published one,
//     and that the snapshot's cluster may own the location.
//   - Take adds objects before it publishes, and deletes objects afterwards. The previous backup
//     therefore remains whole if Take is interrupted. After a take-over has published, the new backup
//     restores, and the next call replaces the other history's remaining tiles.
//   - Calls of Take may overlap; overlap.go has the rules.
//   - Restore only reads the backup, and the resulting directory does not depend on it.
//
// All goroutines exit before the call that started them returns.
package backup

// The files of a snapshot other than its segments.
const (
	identityFile   = "ledger.json"
	checkpointFile = "checkpoint"
	manifestFile   = "manifest"
	nodesFile      = "nodes"
	leavesFile     = "leaves"
	keysFile       = "keys"
	keysEndFile    = "keys-end"
	errorFile      = "error"
)
