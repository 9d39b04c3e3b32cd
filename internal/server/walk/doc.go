// Package walk reads the ledger at the pace of a client, without keeping the ledger's memory for that long.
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
package walk
