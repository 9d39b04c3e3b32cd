// Package segfile implements the container format of a sealed segment: checksummed, compressed
// blocks, followed by sections and a footer. It has no notion of keys; package sstable interprets
// the contents. docs/reference/format/segment.md describes the format.
//
// Invariants:
//   - A file is written once, sequentially, and never modified.
//   - Every byte is covered by a checksum. Each block, each section, the section table and the
//     footer has its own. Checksums are seeded with the file's salt and, for blocks, the offset, so
//     bytes from another file or position never verify.
//   - Checksums are verified before data is interpreted or decompressed. Declared lengths are
//     checked against the file size and [MaxBlockBytes] before any allocation.
//   - All metadata is contiguous, from [Reader.MetaOffset] to the end of the file, so one range
//     request can fetch it.
//
// Invalid bytes are reported as a *vfs.CorruptError. Errors from the source are wrapped and
// returned.
//
// The package starts no goroutines. A [Writer] must be used by one goroutine; a [Reader] is safe
// for concurrent use. The caller must not close or unmap a source during a Reader call. Returned
// data is on the heap and remains valid after the source is closed.
package segfile
