// Package keyindex finds the segments that may have a key with one read, however many there are.
//
// A [List] holds the key digests of one segment, and is the same on every member. The index merges
// such lists into [Shards] sorted files. A digest's first four bits select its [Shard]. Each shard is
// complete in itself and is replaced as a whole, so an update needs space for only one more file, and
// may be interrupted between any two. docs/reference/format/key-index.md describes both formats.
//
// A lookup that wrongly reports a key as absent lets a payment be made twice. These rules prevent it:
//
//   - A shard names the segments that it covers, with their roots, and says nothing about any other.
//   - Every item is kept, because digests collide and reads ask for old versions. The caller
//     confirms a hit in the segment.
//   - The checksums of the pages are in the shard's trailer, so a misplaced or stale page fails.
//   - A list is accepted only for its own segment, and only with that segment's number of keys.
//   - [WriteShard] reads its output back, and compares it with its inputs.
//
// The index proves nothing to clients.
package keyindex
