// Package sstable reads and writes sealed segments. A segment holds the entries of a contiguous seq
// range, sorted by key, along with their indexes and Merkle tree. Package segfile provides the
// container format, and files are accessed only through segfile.Source.
// docs/reference/format/segment.md describes the format.
//
// Entries are stored in segment order: first the OpSegment entries by ascending seq, then the puts
// and deletes by ascending key (bytewise) and descending seq. An entry's ordinal is its position in
// that order, and also the index of its leaf in the segment tree.
//
// Invariants:
//   - A segment contains every seq in [FirstSeq, LastSeq] exactly once. [Writer] fails otherwise.
//   - The root depends only on the entries, not on block sizes, compression, or the node that wrote
//     the file.
//   - A point lookup reads one data block, because the index separators map every (key, seq) to
//     exactly one block.
//   - A block is searched in its encoded form, but only after its checksum, bounds, order and index
//     range have been validated. Corruption therefore yields a *vfs.CorruptError, never "not found"
//     or another entry's bytes. [Table.Verify] finds errors that checksums cannot, such as a wrong
//     entry that was written correctly.
//   - Blocks in use are immutable and on the heap. Entries alias them and remain valid after the
//     table and its source are closed.
//   - The memory used by a [Writer] and by [Table.Verify] does not grow with the number of entries,
//     except for the upper tree (one eighth of a byte per entry) and the filter of the retained
//     idempotency keys (two bytes per key). A Writer spills the rest to its [Scratch]. Its
//     [WrittenTiles] are limited by the cache.
//
// The index and filters are partitioned, with several hundred blocks per partition. If the
// partitions fit in Options.ResidentBytes, Open loads them all. Otherwise the table keeps only the
// top level, about 50 bytes per partition, and reads partitions through the [BlockCache]. Leaf
// hashes and the seq index are stored in small checksummed tiles that are read through the cache on
// demand. Large values are read in pieces ([Table.OpenValue]) and bypass the cache.
//
// Proofs cache the inner nodes of the leaf tiles that they use. [WrittenTiles] and [Table.WarmTiles]
// cache them in advance, in the cache's free capacity (see warm.go).
//
// Tables that share a [ResidentBudget] keep the indexes, upper trees and batch maps of only the
// newest segments in memory. The others read them through the cache (see paged.go).
//
// [Table.BySeq] reads in seq order, optionally only a [Selection] of keys. If a segment exceeds the
// cache, a [Transposer] gives those readers a disposable copy of it that is sorted by seq. A copy
// never causes an error: a reader that cannot use it reads the segment.
//
// An [Iter] reads the newest version of each key. Block summaries and head blocks (see summary.go)
// let it skip superseded versions, deleted keys and entries outside its seq bounds.
//
// The package starts no goroutines. A [Writer] or iterator must be used by one goroutine; a [Table]
// and a [BlockCache] are safe for concurrent use. The caller must not modify the data that an entry
// points to, or close the source during a call.
package sstable
