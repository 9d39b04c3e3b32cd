// Package datadir validates or initializes a node's data directory, and owns the files that identify it:
// IDENTITY, LOCATION and the marker for access keys. Package identity has their formats.
//
// [Open] rejects a directory that belongs to another node, whose parts do not belong together, or that
// is a copy. It initializes a new one as an initial member, as a joining member, or from a restore.
package datadir
