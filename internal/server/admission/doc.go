// Package admission keeps scans from delaying writes and point reads.
//
// The Go scheduler has no priorities. With hundreds of runnable scans, each step of a write waits
// behind all of them, and the network is polled only when a processor runs out of work, or every
// 10 ms. Scans therefore wait in a [Queue] instead, which starts the next ones whenever a processor
// has nothing else to run and has polled the network.
//
//	if !q.IsOpen() {
//		err = q.Wait(ctx, caller)
//	}
//	// work for up to Slice, then
//	q.Charge(elapsed)
//
// A scan holds nothing that it must release. If it blocks on its client, the object store or
// anything else, its processor runs out of work, which starts the next scan. Scans alone thus use
// every processor.
//
// # Invariants
//
//   - Callers take turns, and the waiting scans of each start in arrival order.
//   - Scans are not starved: while other work keeps every processor busy, they get about a quarter
//     of the processor time.
//   - A Queue runs one goroutine, and only while scans wait.
package admission
