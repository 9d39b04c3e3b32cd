// Package merkle implements the Merkle tree of RFC 6962, section 2.1: hashing, roots, inclusion and
// consistency proofs, proofs of many leaves, and the tile coordinates of C2SP tlog-tiles. The
// ledger tree and the segment trees are built on it, and clients use it to verify proofs.
//
// The package performs no I/O, reads no clock, starts no goroutines and has no global state. A
// prover requests O(log size) node hashes through a NodeFunc, so the leaves may be in memory, in a
// file or across a network. It requests only complete subtrees, which never change as the tree
// grows and can be cached indefinitely.
//
// Invariants:
//   - Leaves and interior nodes are hashed with different prefixes, and an odd node is never paired
//     with itself, so two different leaf lists of the same length never share a root.
//   - Proofs are ordered from the leaf to the root, as in RFC 6962 and RFC 9162. A MultiProof
//     is ordered from left to right.
//   - A verifier derives the exact proof length from the index and size, and rejects any other
//     length before hashing. It never allocates based on a declared size.
//
// Callers must take the size and the root together from one trusted checkpoint. A proof shows that
// a leaf is at an index under a root, but binds the tree size only where the size affects the shape
// of the path. For example, index 0 has the same path shape in trees of 5, 6, 7 and 8 leaves.
//
// The package's functions are safe for concurrent use. Upper and the NodeFuncs derived from it
// document their own rules.
package merkle
