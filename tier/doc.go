// Package tier keeps sealed segments in an object store, and keeps all copies of them good. It has two parts:
//
//   - The Daemon uploads segments, has the log record their objects, publishes the archive, sweeps the store, and moves files
//     between this member's disk and the store.
//   - The Scrubber reads copies again that may not have been read for long, and has damaged ones repaired from another copy.
//     Its files have names that begin with scrub; all others are the daemon's.
//
// The daemon chooses its work in this order (work.go):
//
//	Daemon.Step → open the store → check who owns the archive → upload → evict → fetch → publish → sweep
//
// Members learn from the log alone what is in the store. The leader uploads, publishes, sweeps, and scrubs the objects. Every
// member scrubs its own files, and decides which of them it keeps: by size and reads, or by its RegionRule.
//
// # Goroutines
//
// One goroutine calls Daemon.Step and another one Scrubber.Step. Any goroutine may call the other functions. The package starts
// no goroutine itself: Daemon.Step gives each piece of work to Host.Go, so that a store that stalls delays only the work that
// waits for it. In manual mode (Host.Manual) all work is done before a step returns.
//
// # Locks
//
// They are taken in this order:
//
//	Scrubber.repairMu → Daemon.mu → Scrubber.mu
//
// Only repairMu is held while the store or the disk is asked.
//
// # Invariants
//
//   - Nothing is uploaded, published, swept or evicted until the store was found usable (storeaccess.go), nor while another
//     cluster owns the archive (ownership.go, fence.go).
//   - A file is evicted only after its object was put, read back, recorded in the log, and listed in the manifest on disk
//     (ledger.Evict).
//   - A segment or an object that fails delays no other (backoff.go, scrubunreadable.go).
//
// # What the caller must not do
//
//   - Call a step before Host.Ledger returns a ledger, or after Close.
//   - Close the store or the Ranges before the node.
package tier
