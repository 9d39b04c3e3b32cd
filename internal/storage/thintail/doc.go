// Package thintail reads and writes thin meta tails. A thin tail replaces the meta tail of an old,
// evicted segment on a disk that is short of space. It holds selected byte ranges of the segment's
// object, and selected leaf tiles of the ledger tree. docs/reference/format/thin-tail.md describes the
// format.
//
// The package checks the file's directory and its ledger tiles. The ranges consist of the segment's
// own blocks and sections, whose checksums their reader verifies.
//
// The package starts no goroutines. A [Writer] must be used by one goroutine, and a [Tail] is safe for
// concurrent use. Neither closes its file.
package thintail
