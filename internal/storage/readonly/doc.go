// Package readonly serves a ledger from its archive in an object store, without members, a log or a
// data directory. It serves reads and proofs as of the latest publication and rejects writes.
//
// # Invariants
//
//   - Exactly one complete publication is served at a time, and proofs use its checkpoint as
//     published. A publication is served only if the root computed from its segments matches that
//     checkpoint.
//   - A newer publication replaces the current one once it is open and verified to extend it: it
//     has at least as many entries and the same root at the earlier size. Otherwise the current one
//     stays, and Status reports the problem.
//   - All data from the store is verified: blocks against checksums, segments against their roots,
//     tiles against the tree, and the tree against the checkpoint. Authenticating the checkpoint is
//     left to clients, by signature or by another checkpoint.
//   - Access control is the same as in the ledger, because the access keys are part of the
//     publication.
//
// An Archive runs a goroutine that polls for publications, unless Options.Interval is negative.
// Close stops it. The caller owns the store, which must outlive the Archive.
//
// Iterators and values remain valid across publications until Close. Callers must close them.
package readonly
