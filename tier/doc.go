// Package tier moves sealed segments to an object store and keeps all their copies intact. It has
// two parts:
//
//   - The Daemon uploads segments, records their objects in the log, publishes the archive, sweeps
//     the store, and moves files between local disk and the store.
//   - The Scrubber periodically rereads every copy and repairs corrupt ones from another copy. Its
//     source files start with "scrub". All others belong to the daemon.
//
// The daemon schedules work in this order (work.go):
//
//	Daemon.Step → open the store → check archive ownership → upload → evict → fetch → publish → refill → sweep
//
// Last, it reconciles the digest lists that accompany large segments (digests.go).
//
// Revocations of access keys and higher feature levels are published without waiting for the policy
// (revocation.go).
//
// The log decides what belongs in the store. Every member refills the store with the recorded objects
// that it lacks, as after a change of store (gaps.go).
//
// The leader uploads, publishes,
// sweeps and scrubs objects. Every member scrubs its own files and decides which to keep, by size
// and read frequency or by its RegionRule. It evicts before its disk is full (watermark.go).
//
// To learn whether a node may delete an object from the store, start with deletion.go.
//
// # Goroutines
//
// One goroutine calls Daemon.Step and another calls Scrubber.Step. The other functions may be
// called from any goroutine. The package starts no goroutines itself. Daemon.Step runs each task
// through Host.Go, so a stalled store delays only the tasks that wait for it. In manual mode
// (Host.Manual), all work completes before a step returns.
//
// # Locks
//
// The lock order is:
//
//	Scrubber.repairMu → Daemon.mu → Scrubber.mu
//
// Only repairMu is held during store or disk I/O.
//
// # Invariants
//
//   - Nothing is uploaded, published, swept or evicted before the store is known to be usable
//     (storeaccess.go), or while another cluster owns the archive (ownership.go, guard.go).
//   - A file is evicted only after its object has been uploaded, read back, recorded in the log and
//     listed in the on-disk manifest, and the current store has just returned the object's meta tail
//     (ledger.Evict). Only a member that lacks the space to learn of that record does without it
//     (stranded.go).
//   - A state is published only if the store has all of its segments' objects. A revocation does not
//     wait for objects that the published state already lacks (publishcheck.go).
//   - A segment's object is deleted only when every member's log records its replacement, and every
//     member that a failover left behind has returned. An object that predates a takeover is
//     kept for ownership.FormerRetention (deletion.go).
//   - A failing segment or object does not delay the others (backoff.go, scrubunreadable.go).
//
// # What the caller must not do
//
//   - Call Step before Host.Ledger returns a ledger, or after Close.
//   - Close the store or the Ranges before the node.
package tier
