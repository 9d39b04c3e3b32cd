// Package feed streams ledger entries to clients, which may be slow. A [Hub] notifies watchers of
// new entries. A [Walk] and a [Value] read entries and large values at the client's pace without
// pinning the ledger's memory.
//
// # Watching
//
// A Hub reads the key of each new entry once, regardless of the number of watchers, and wakes only
// the watchers whose prefix matches. A watcher receives spans of seqs and reads the entries from
// the ledger itself:
//
//	w := hub.Watch(prefix, from)
//	defer w.Close()
//	for range w.Woken() {
//		spans, through := w.Take()
//		…
//	}
//
// Invariants:
//   - A watcher's spans are ascending, do not overlap, and cover every matching entry from its
//     first seq on. They may also cover other entries.
//   - A watcher uses constant memory however far it lags, and never blocks others.
//   - The apply loop does no work for each watcher: the hub polls the ledger's size every few
//     milliseconds, and sleeps while [Ledger.Resized] reports nothing new.
//
// The hub runs one goroutine while it has watchers. Closing the last watcher waits for it to exit.
//
// # Reading
//
//	w := feed.Entries(l, from, end, false)
//	defer w.Close()
//	for w.Next() {
//		// w.Entry() omits a large value until w.Load()
//		w.Pause() // before anything that may block
//	}
//
// [Selected] walks only the entries with certain keys, and the ledger skips the others unread.
// [Query] walks the results of an index query, and [Lookups] a list of versions.
//
// Invariants:
//   - A Walk yields the same entries as a single iterator would, despite concurrent writes, flushes
//     and compactions.
//   - A paused walk pins no memtable or file that the ledger has released. It closes its iterator
//     as soon as the ledger has a newer view, and resumes with a new one. Until then it keeps the
//     iterator, including its buffers and read-ahead.
//
// A Walk or Value is not safe for concurrent use. A short-lived goroutine closes the iterator of a
// paused walk.
package feed
