// Package tier moves sealed segments to an object store and keeps all their copies intact. It has
// two parts:
//
//   - The Daemon uploads segments, records their objects in the log, publishes the archive, sweeps
//     the store, and moves files between local disk and the store.
//   - The Scrubber periodically rereads every copy and repairs corrupt ones from another copy. Its
//     source files start with "scrub". All others belong to the daemon.
//
// # The life of a segment
//
// The daemon schedules the jobs (work.go), opens the store for them (storeaccess.go) and reports on them
// (status.go). Each job is a type that owns its state, and a sealed segment passes through these:
//
//  1. The leader's uploader verifies the file, uploads it, reads it back, and proposes the object to
//     the log (upload.go). chooseUpload decides when. A large segment also gets a digest list
//     (digests.go).
//  2. When all segments of a sealed state have objects, the leader's publisher writes the state's
//     manifest, tiles and checkpoint (publish.go). The segment is now in the archive.
//  3. Every member's placer evicts the segment's file, later thins the metadata that is left, and
//     fetches the file again if it is read often (placement.go). planMoves decides this from the
//     policy, the reads, and the free space that the diskGauge measures (watermark.go).
//  4. If the store loses the object, as after a change of store, any member's refiller uploads it
//     again (refill.go).
//  5. A compaction replaces the segment with a larger one, which starts at step 1. Once no member needs
//     the old object, the leader's sweeper deletes it (sweep.go).
//
// Three jobs make these steps happen before the policy would:
//
//   - The requestQueue does so for an operator, or for a member whose disk is full (request.go).
//   - The lagLimiter does so when the archive falls too far behind (lag.go).
//   - The revocationTracker does so for a revoked access key or a higher feature level (revocation.go).
//
// Two more jobs handle unusual situations. The strandedUploader frees a disk that is too full to wait
// for the log (stranded.go). The backupFetcher copies segments out of a store that another cluster owns
// (backupfetch.go).
//
// Before a job changes the store or relies on it, the ownerChecker confirms that this cluster owns the
// archive (ownership.go). Otherwise Daemon.fence drops the planned uploads, moves and publications.
//
// To learn whether a node may delete an object from the store, start with deletion.go.
//
// # The order of steps
//
// Each of these operations is safe only if each step completes before the next starts:
//
//   - Upload, on the leader: read and verify the file → create the object unless it exists → read
//     the object back and hash it → record the object in the log.
//   - Evict, on each member: wait until the log lists the object → save the lookups that a replay
//     needs → list the object in the manifest on disk → save the meta tail and check it against the
//     root → switch reads to the object → delete the file once its last reader closes it.
//   - Fetch back: download and verify the whole object → switch reads to the file → delete the meta
//     tail.
//   - Refill, on each member: find a recorded object that the store's listing lacks → check a local
//     copy against the recorded SHA-256 → create the object → read it back.
//   - Publish, on the leader: check that the store lists every segment's object → upload the ledger
//     tree's hashes, the checkpoint and the manifest → point the object "latest" to them (see
//     package archive).
//
// After a crash or a change of leader, an upload restarts and finds the existing object. If an old
// and a new leader upload the same segment, only one object is created. A leader starts uploading
// only after it has applied an entry from its own term. By then it knows every recorded segment and
// object.
//
// A stalled store blocks only the operations that need it. A compaction of evicted segments, for
// example, is retried when the store recovers.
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
//	Scrubber.repairMu → env.mu → Scrubber.mu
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
