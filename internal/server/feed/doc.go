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
package feed
