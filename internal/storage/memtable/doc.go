// Package memtable stores a ledger's newest entries in memory, indexed by key and by seq, until
// they are flushed to a segment.
//
// A Table has one writer and any number of lock-free readers. It is append-only: nothing is
// modified or removed. The writer adds entries in batches:
//
//	for … { t.Add(&record, value, retain) }
//	t.FinishHashes()  // Leaf is now valid
//	t.Publish()       // readers now see the batch
//
// For proofs, the writer can also build a [Tree]: the Merkle tree of a seq range in segment order.
//
// # Invariants
//
//   - Each read has a bound: a seq below a size that was published before the read began. An entry
//     may be reachable before its batch is published, so readers skip entries newer than their
//     bound.
//   - An entry is linked to its key, and its key is inserted in the key order, before a size that
//     includes it is published. A reader therefore finds every entry within its bound.
//   - Helper goroutines may compute hashes and order new keys while the writer continues to add.
//     They run only between Add and Publish.
//   - If Add is told to retain a large value, it references the caller's memory, which must not
//     change afterwards.
//
// Entries, keys and values are stored in a few large, pointer-free chunks, which minimizes garbage
// collector work. Slices returned to readers alias these chunks and must not be modified.
package memtable
