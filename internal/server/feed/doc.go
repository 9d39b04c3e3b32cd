// Package feed tells watchers where in the ledger there is something new for them.
//
// A [Hub] reads the keys of new entries once, whatever the number of watchers, and wakes only those whose prefix an entry has. A watcher
// gets spans of seqs, and reads the entries from the ledger itself:
//
//	w := hub.Watch(prefix, from)
//	defer w.Close()
//	for range w.Woken() {
//		spans, through := w.Take()
//		…
//	}
//
// # Invariants
//
//   - A watcher's spans ascend, never overlap, and have every entry with its prefix from its first seq on. They may have others, too.
//   - A watcher takes the same memory however far it lags, and holds up nobody.
//   - The apply loop does nothing for watchers: the hub looks at the ledger's size every few milliseconds.
//
// # Goroutines
//
// The hub has one while there are watchers. The Close of the last watcher joins it.
//
// # Paced reads
//
// This part reads the ledger at the pace of a client, without keeping the ledger's memory for that long.
//
//	w := walk.Entries(l, from, end, false)
//	defer w.Close()
//	for w.Next() {
//		// w.Entry() has no large value until w.Load()
//		w.Pause() // before anything that may take long
//	}
//
// Invariants:
//   - A [Walk] shows what one iterator would have shown, whatever is written, flushed or merged meanwhile.
//   - A paused walk keeps no memtable and no file that the ledger has given up. It closes its iterator as soon as the ledger has a newer
//     view, and goes on with a new one. Until then it keeps the iterator, with its buffers and what was read ahead.
//
// A Walk and a [Value] are for one goroutine each. The iterator of a paused walk is closed by a goroutine that ends with that.
package feed
