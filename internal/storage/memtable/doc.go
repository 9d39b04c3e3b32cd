// Package memtable keeps the newest entries of a ledger in memory, by key and by seq, until they are in a segment.
//
// A Table has one writer, and any number of readers, which take no lock: they hold up nobody, and nobody holds them up. Nothing
// in a table is ever changed or removed. The writer adds entries in batches:
//
//	for … { t.Add(&record, value, retain) }
//	t.FinishHashes()  // from here on Leaf gives what the trees commit to
//	t.Publish()       // from here on readers see the batch
//
// # Invariants
//
//   - A reader passes a bound, a seq below a size that was published before it began. An entry can be found before its batch is
//     published, and readers pass over what is newer than their bound.
//   - An entry is linked to its key, and a key has its place in order, before the size that includes them is published. So a
//     reader finds all that is below its bound.
//   - Hashes, and the order of new keys, may come from helping goroutines while the writer goes on to add. These run only
//     between Add and Publish.
//   - A large value stays where the caller has it, when Add is told to retain it, and must not change afterwards.
//
// Entries, keys and bytes lie in a few large pieces that hold no pointers, so that the garbage collector has next to nothing to
// walk. What readers get aliases these pieces and must not be changed.
package memtable
