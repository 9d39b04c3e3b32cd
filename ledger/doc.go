// Package ledger is the state machine: the append-only list of entries, by key and by seq, with its two hash trees.
//
// Committed raft entries come in through ApplyBatch, which gives each put and delete its seq and time and adds it to the
// active memtable. A seal command freezes that memtable. The flusher builds an immutable segment file from it, and installs
// the segment in the manifest once the log records its Merkle root. Until then the raft log keeps the entries. Recovery is
// Open, which restores the last manifest, and ApplyBatch of the log behind it.
//
//	Apply → active memtable → (seal) → sealed memtables → (build, record, install) → segments
//	                                      neighbouring segments → (decide, build, record, install) → fewer of them
//
// # Invariants
//
//   - Apply is a function of the commands before it: no clock, no map order, no randomness. Equal logs give equal roots,
//     however they are cut into batches.
//   - A seq is in exactly one place: a segment, a sealed memtable or the active one. These divide the ledger by seq, so the
//     first version of a key that is found from the new end is the newest.
//   - The manifest stores, beside the segments, the state at the seal point. It is captured when the seal is applied.
//   - A manifest on disk lists only segments that were durable before it. A memtable is dropped, and the inputs of a merge
//     are removed, only after that, and after their last reader.
//   - The log decides which segments are recorded and which are merged. Each replica builds and installs them in its own
//     time, and may be ahead of the log or behind it.
//   - The log says which segments have a verified object in the object store. A segment's own file is removed only once the
//     manifest on disk lists the object, and the meta tail is durable and agrees with the root.
//   - Errors of the object store, damage of an object too, are a *ColdError where Apply meets them. They never mean "not
//     found", and never that this replica is damaged: another member's state would mend nothing.
//   - Check looks up what a write's conditions depend on before the write is proposed, and the command carries what was
//     found. Apply looks only at entries since then. The few writes that need a segment from the store all the same wait for
//     it.
//   - Another member's state replaces this one as a whole. A Staging derives and verifies it, one durable note decides
//     (Install), and Open finishes the work after a crash.
//   - Readers take a view, which never changes, up to a size that was published before they took it.
//
// # Who owns what
//
// Each kind of work is a type with the fields that it alone changes:
//
//   - applier: the node's apply loop, the one goroutine that may call ApplyBatch, Apply, SetMembers and Install
//   - flusher, compactor: a goroutine each; with Options.Manual the owner calls FlushStep and CompactStep instead
//   - mover: whoever calls Evict, Fetch, FetchAll or RenewMeta, one at a time. It holds no lock that a read, a write or a
//     flush needs while it waits for the object store.
//   - Staging: one goroutine at a time, any
//
// All other methods are safe from any goroutine.
//
// # Locks
//
// Locks are taken in this order, and a goroutine may leave any of them out:
//
//  1. compactor.stepMu or mover.mu: one step of compaction, one move
//  2. Ledger.manifestMu: the manifest on disk, and which files the segments directory has
//  3. views.swapMu: which view is the current one
//  4. progress.mu: what was built, recorded and installed
//  5. the lock of fileuse.Table: which files are in use
//
// Every other lock guards a few fields for the length of a function that takes no further lock.
//
// # What callers must not do
//
// Callers must not change an entry, a key or a value that they are given, nor the bytes that they gave to Apply. An iterator's
// entry is valid until its next move. Iterators must be closed: an open one keeps the files of segments open.
//
// # Segment file references
//
// This part knows which files of segments are in use, and which are obsolete. It does no I/O.
//
// A file becomes obsolete when its segment is merged, evicted or fetched. It may be removed once the manifest that does without it is
// durable, no reader holds it, and no staging has pinned its segment. A reader calls [Table.Hold] before it opens a file, and the
// ledger's compactor removes files only inside [Table.Collect]: so no file goes between a reader's Hold and Release.
//
// # Compaction policy
//
// This part says how a ledger is divided into segments, and which neighbours should be merged.
//
// A [Partition] follows from the log alone, so all members have the same one at the same entry. [Plan] and [Pace] are the policy of merges:
// they decide what a leader proposes, and never what a member builds.
//
// The package is pure: no I/O, no goroutine. The time is handed in.
package ledger
