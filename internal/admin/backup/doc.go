// Package backup copies a running ledger into an archive over one HTTP answer, and makes a data directory of an archive.
// docs/operations/backup.md is its manual.
//
// A node opens a Snapshot and sends it as a tar file, with these files in this order:
//
//	ledger.json   the archive's identity
//	checkpoint    of just the snapshot's entries
//	manifest      the state at a seal point, as on the node's disk
//	nodes         the root of each full tile of 256 leaves
//	leaves        the leaf hashes, from the tile on in which the backup ends so far
//	segments/…    each segment that the backup lacks, under the name of its object
//
// A file "error" may stand in place of a segment that cannot be opened. It says why, and is the last.
//
// Invariants:
//
//   - A node keeps nothing of a backup beyond the request, and contacts nobody for it but members and its own store.
//   - Take puts nothing into a store before the snapshot's tree is known to extend what is published there.
//   - Take publishes last, so the backup before stays whole wherever Take is cut short. The archive gets no owner.
//   - Restore only reads the archive, and the directory that it makes needs the archive no more.
//
// Goroutines are those of archive.Publish, and are joined before Take returns.
package backup

// The files of a snapshot, beside its segments.
const (
	identityFile   = "ledger.json"
	checkpointFile = "checkpoint"
	manifestFile   = "manifest"
	nodesFile      = "nodes"
	leavesFile     = "leaves"
	errorFile      = "error"
)
