// Package archive publishes a ledger to an object store. The published archive alone is enough to
// read, prove and restore everything up to one seal point.
//
//	ledger.json         ledger identity; written once by Claim
//	segments/…          uploaded and recorded before publishing (objstore.Uploader)
//	tiles/…             ledger tree up to the checkpoint (C2SP tlog-tiles)  ┐
//	checkpoints/<size>  root of the tree                                    │ written by
//	manifests/<…>       state: every segment and its object                 │ Publish,
//	latest              newest manifest and the owning cluster              │ in this order
//	checkpoint          newest checkpoint                                   ┘
//
// docs/reference/format/archive.md specifies the formats.
//
// Invariants:
//
//   - Everything that "latest" references is complete. All objects above except the two pointers,
//     "latest" and "checkpoint", are immutable and are written before "latest". The archive is
//     therefore always readable, even after a crash at any point in Publish.
//   - The published tree only grows. Publish first reads the published state and proceeds only if
//     the local tree has the same root at that size. A ledger that has diverged, such as that of a
//     member which kept running after its cluster was restored elsewhere, gets a *ConflictError.
//     Pointers are updated with If-Match, so concurrent publishers cannot silently overwrite each
//     other.
//   - An archive is owned by one cluster, and only the owner publishes. Ownership changes only
//     through TakeOver, which rewrites "latest" with If-Match so that the previous owner cannot
//     publish afterwards. Publish returns an *OwnerError to any other cluster. Readers can ignore
//     ownership.
//   - A state is never replaced by a less compacted one. Within the entries that both states have,
//     every segment boundary of the new state must also be a boundary in the published state. The
//     reason is that the objects of a compaction's inputs may have been deleted.
//   - The identity, manifest, frontier and checkpoint that Read returns are consistent. Read does
//     not read segments. Callers that open them must check them against the roots in the manifest.
//
// # What a caller must not do
//
//   - Publish before Claim, or publish a state that references an object that was not read back.
//   - Upload, sweep or evict after a *ForeignError, *OwnerError or *ConflictError. The store's
//     contents belong to another ledger or cluster.
//   - Take over an archive without the operator's instruction.
//   - Delete an object that the published manifest references.
//
// Each request is attempted once, except in Publish and Copy, which take a retry policy. Those two
// start goroutines and wait for them before returning. Publish starts none if Publication.Parallel
// is 1.
package archive
