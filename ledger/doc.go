// Package ledger implements the replicated state machine: an append-only list of entries, indexed
// by key and by sequence number (seq), and the Merkle trees over them.
//
// [Ledger.ApplyBatch] applies committed Raft entries. It assigns each put and delete a seq and a
// timestamp and adds it to the active memtable. A seal command freezes that memtable. The flusher
// builds an immutable segment file from it, and installs the segment in the manifest once the Raft
// log has recorded its Merkle root. Until then the log retains the entries. To recover, call
// [Open], which restores the last manifest, and apply the log entries that follow it.
//
//	Apply → active memtable → (seal) → sealed memtables → (build, record, install) → segments
//	adjacent segments → (decide, build, record, install) → one compacted segment
//
// Newest-version and range proofs use the segments' trees, followed by trees that a tree command
// builds within the active memtable (see tree_memtable.go).
//
// # Files
//
// A file's prefix names its subsystem:
//
//	ledger       opening, options, errors, and the state, workers and disk that all subsystems share
//	apply        applying committed commands
//	write        what decides a write: lookups, conditions, adds, idempotency and backpressure
//	read         point reads, scans, histories and entries
//	segment      flushing, opening, warming, listing and removing segment files
//	compaction   planning, building, installing and abandoning compactions
//	cold         segments in the object store: reading, eviction and fetching
//	thin         the smaller metadata tails of old segments on a crowded disk
//	snapshot     sending, staging and installing the state, for catch-up and backups
//	verify       checking and repairing copies of segments
//	tree         the ledger's Merkle tree, its old pages, and the trees within a memtable
//	handle       what package prove reads: views, sorted trees and their records
//	filters      key filters and the key index, which shorten lookups and proofs of absence
//	index        secondary indexes
//	erasure      subjects and their status
//
// # Invariants
//
//   - Apply is deterministic: it uses no clock, map order or randomness. Equal logs produce equal
//     roots, regardless of batch boundaries.
//   - Each seq is stored in exactly one segment or memtable. These partition the ledger by seq, so
//     a search from newest to oldest finds a key's newest version first.
//   - The manifest stores the segment list and the state at the seal point, which is captured when
//     the seal is applied.
//   - A manifest on disk lists only segments that were already durable. A memtable or compaction
//     input is dropped only after that manifest is durable and its last reader has finished.
//   - The log decides which segments are recorded and compacted. Each replica builds and installs
//     them asynchronously, and may be ahead of or behind the log.
//   - The log records which segments have a verified object in the object store. A segment's local
//     file is removed only after the manifest on disk lists the object and a local copy of the
//     object's metadata tail is durable and matches the root.
//   - Apply reports object store errors, including corrupt objects, as a *ColdError. Such an error
//     never means "not found" or that this replica is corrupt, so a snapshot would not fix it.
//   - Check looks up the keys in a write's preconditions before the write is proposed, and the
//     command carries the results. Apply examines only newer entries. In the rare case that this
//     needs an evicted segment, Apply waits for the object store.
//   - A replay of commands that this member has applied needs no object store. What they found in sealed
//     entries is durable before those entries are evicted (see write_replay.go).
//   - An idempotency key is stored with its write's entries until it expires (see write_idempotency.go).
//     A segment omits only keys that have expired by the time of its last entry.
//   - A lookup skips a segment only on the word of a verified page that was derived from a segment
//     with the same seqs and root (see keySearch).
//   - A snapshot replaces the whole state. A Staging derives and verifies it, Install commits it
//     with one durable marker file, and Open completes the installation after a crash.
//   - A reader loads the published size and then acquires an immutable view, which covers at least
//     that size.
//
// # Seals and flushes
//
// The flusher writes a segment to a temporary file, syncs the file, renames it and syncs the
// directory. Once the segment is installed, its memtable and its log files can be released. The
// node keeps some log files longer for lagging members (storage.keep_log_bytes,
// storage.keep_log_age).
//
// Members compare the root of each segment through the log. Every 65,536 entries, they compare the
// ledger tree's root in the same way.
//
// Each seal leads to a segment record in the next memtable. A memtable that contains only such
// records is never sealed by age, or an idle ledger would never stop sealing.
//
// Apply needs the object store in only one case: a write's lookups precede a seal, and the member
// lacks the sealed segment when it applies that write for the first time, as after a snapshot.
//
// # Scans
//
// A scan in key order merges all memtables and segments, and does not see entries committed after
// it started. The ledger keeps every overwritten and deleted version, so a scan uses three
// structures to skip them:
//
//   - Summaries record, for each block, the range of seqs during which any of its puts is the
//     newest version of its key. A scan as of a seq outside that range skips the block. If a
//     skipped block has tombstones, they may delete keys of older segments. The scan therefore
//     looks up each key that an older segment yields in the block's key range.
//   - Head blocks list the newest version of each key in a segment separately from the older
//     versions. The scan merges segments by comparing only keys, and loads only the entries that it
//     returns.
//   - Gaps are key ranges in which an earlier scan found only deleted keys. In a gap, a later scan
//     examines only the entries written since the earlier scan. Gaps skip the deletions that a
//     segment's own summaries cannot show: tombstones in memtables, and puts that a newer segment
//     deletes.
//
// A read in seq order, such as a watch, visits one segment or memtable after another. If the read
// has a key prefix, the matching entries are adjacent in each segment, and no other data block is
// read. If there are few such entries, the reader sorts their seqs. Otherwise it finds them in the
// segment's seq index.
//
// With random keys, such a read can miss the block cache for every entry. Once a segment's misses
// amount to an eighth of its blocks, the node starts to build a copy of the segment in seq order,
// and each further miss advances that work. The copy is checksummed, and is discarded after any
// error. docs/reference/resources.md has the limits of these copies.
//
// # Compaction
//
// The partition describes how the ledger is divided into recorded segments and which compactions
// are pending. It is derived from the log alone, so all members have the same partition at the same
// log index. The compaction policy (planCompaction, compactionPace) affects only what a leader
// proposes, never what a member builds. The partition and the policy perform no I/O, start no
// goroutines and do not read the clock. docs/internals/aging.md explains the policy.
//
// # Segment file lifetime
//
// A file becomes obsolete when its segment is compacted, evicted or fetched. It can be removed once
// a manifest that does not need it is durable, no reader holds it, and no staging has pinned its
// segment. The fileRefs type tracks this, without I/O. A reader calls hold before it opens a file,
// and the compactor removes files only inside collect, so a held file is never removed.
//
// # Concurrency
//
// Each activity is a type that owns the fields it modifies:
//
//   - applier: runs on the node's apply loop, the only goroutine that may call ApplyBatch, Apply,
//     SetMembers and Install.
//   - flusher, compactor: each runs on its own goroutine, and so does the compactor's remover. With
//     Options.Manual the owner calls FlushStep and CompactStep instead.
//   - warmer: caches the inner nodes of local segments' leaf tiles, and removes the cached data of
//     replaced segments. It runs on its own goroutine. With Options.Manual, nothing is warmed.
//   - mover: runs in the caller of Evict, Fetch, FetchAll, Thin or RenewMeta, one call at a time. While
//     it waits for the object store it holds no lock that a read, write or flush needs.
//   - keyFilters: builds the key filter files and the key index, and downloads the missing proof
//     blocks of evicted segments. It runs on its own goroutine, or in the steps of FilterBuilder.
//   - Staging: may be used by any goroutine, but by only one at a time.
//
// All other methods are safe for concurrent use.
//
// Locks are acquired in this order, and any of them may be skipped:
//
//  1. compactor.stepMu or mover.mu: serializes compaction steps or moves. Then
//     compactor.removeMu: serializes the removal of files
//  2. Ledger.manifestMu: guards the manifest on disk and the contents of the segments directory.
//     Then replayLookups.fileMu: serializes the files of saved lookups
//  3. views.swapMu: guards replacement of the current view
//  4. progress.mu: guards the built, recorded and installed state of segments, or holds.mu
//  5. fileRefs.mu: guards the file reference counts
//
// Every other lock is a leaf lock that guards a few fields.
//
// # Memory ownership
//
// Callers must not modify a returned entry, key or value, or the bytes passed to Apply. An
// iterator's entry is valid until the iterator next moves. Iterators must be closed, because an
// open iterator keeps segment files open.
package ledger
