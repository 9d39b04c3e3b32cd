// Package node runs one member of a cluster. It owns the Raft core and moves work between the core,
// the write-ahead log, the ledger and the other members.
//
//	Write → plan, encrypt, encode
//	          ↓
//	        inbox → raft loop ── Ready ──→ log writer (group commit: one sync per group)
//	          ↑      ↑  │   └─ messages ─→ network      │ sends acknowledgements after the sync
//	    Receive…     │  └── committed ──→ apply loop    │
//	                 │       (applies to the ledger     │
//	                 │        and resolves waiters)     │
//	                 └───────── progress ───┴───────────┘
//
// The stages before the inbox run on the caller's goroutine. submitter.propose (write.go) has them
// all, and writechain.go decides which commands pass through them again.
//
// # Components
//
// [Node] is a facade. It opens the components, connects them (wiring.go) and delegates to them.
// Each component owns its state and receives only the dependencies that it uses. A component's
// struct lists its dependencies first, which never change, and then its state, with the goroutine
// that owns it.
//
//   - Raft: raftLoop drives the core in raftState. frameRouter handles input from peers,
//     readyDispatcher distributes the core's output, statusPublisher publishes its status, and
//     leaderPlacement transfers leadership.
//   - Writes: submitter queues a caller's proposals in proposalQueue. On the leader, proposer
//     passes them to the core if admission allows it. On a follower, forwarder sends them to the
//     leader's forwardReceiver. A follower's appendGate drops the entries that it has no space for.
//     logWriter persists entries, and applier applies them.
//   - Reads: readIndexer implements linearizable reads, and timeCloser makes those of a past time
//     final. undecidedWrites guards local reads after a restart.
//   - Membership: confChanger changes the configuration, and appendChecker finds the members that
//     it must not rely on. introducer verifies the identity of members, peerTracker tracks their
//     addresses and liveness, and leaderStatusExchange shares the leader's view with the followers.
//   - Segments: maintenanceProposer proposes seals and compactions, and rootAgreement collects a
//     quorum for each Merkle root. manualMaintenance runs seals and compactions on request.
//   - Disk: logCleaner trims the log. diskMonitor, memberDisks and descriptorMonitor track free
//     space and file descriptors. syncTimer measures the disk's speed, and slowDiskGuard acts on it.
//     impairmentMonitor decides whether the member can append, apply and flush. A fitness ranks the
//     voters for every transfer of leadership.
//   - Recovery: snapshotInstaller installs another member's state on a member that lags behind the
//     log. rebuilder does the same at startup if the local state is corrupt or has diverged.
//     segmentRepairer replaces single corrupt files.
//   - Access keys and time: authState, keyChanger, clusterClock and clockSurveyor.
//   - Node state: lifecycle, health and statusReporter. committedLevel keeps a node from serving below
//     the floor of the feature levels, and floorMonitor explains why (level.go).
//
// Other packages provide the daemons, which see the node only through callbacks: catchup copies
// state and segments between members, tier moves sealed segments to an object store and scrubs all
// copies, signer signs checkpoints, keystore maintains the keys of subjects, and failover coordinates
// regional failovers. Package datadir opens the data directory, and writeplan applies the rules of subjects.
//
// # Steps and goroutines
//
// The node does all its work in steps, such as Tick, Turn and PersistStep, which are methods of
// [Driver]. Steps block only on the disk and, if they access it (see Invariants), on the object store.
// TierStep blocks on the store only in manual mode, and the key store's tasks wait for other members
// only outside it. Steps depend only on the node's inputs, Options.Now and Options.Seed, except that
// the key store's secrets come from crypto/rand.
//
// With Options.Manual, the caller runs all steps from one goroutine, so a test can run a whole cluster
// deterministically. Otherwise Open starts one goroutine for each task, and Close waits for them. The
// table in tasks.go declares every task, and both the goroutines and [AllSteps] derive from it:
//
//   - The raft loop (Tick, "turn") is the only goroutine that uses the core.
//   - The log writer ("persist") is the only goroutine that appends to the log.
//   - The apply loop ("apply") is the only goroutine that calls ledger.ApplyBatch.
//   - The log cleaner ("clean") preallocates log files and removes obsolete ones.
//   - The flusher and the compactor ("flush", "compact") run on the ledger's own goroutines.
//   - The fetcher and the snapshot server ("fetch", "serve") copy snapshots from and to other members.
//   - "own" and "own-keys" check and renew the owner records of the archive and the key store.
//   - "pulse" and "notice" let a member find out that its cluster was recovered without it.
//   - The tier daemon ("tier") decides which segments to upload, evict and download. It runs each
//     transfer in its own goroutine and limits their number.
//   - The signer ("sign") requests signatures for checkpoints, and never blocks on one.
//   - The backfiller ("backfill") indexes the documents that were written before an index was added.
//   - The scrubber ("scrub") verifies copies of segments and schedules repairs.
//   - "filters" builds key filters and the key index, and downloads proof blocks.
//   - "checklist" records the steps after a restore or a recovery in the log.
//   - "backup-time" asks the other members for the time of the last backup.
//   - The tasks of package keystore, from "restore-keys" to "remove-stray-keys", maintain the keys of
//     subjects. They share blocking code with client requests. In manual mode, their steps run that code
//     as a coroutine (package stepwise), and return wherever it would wait.
//
// The core's limits bound the queues between these goroutines: MaxUncommittedBytes for the log
// writer, and MaxApplyingBytes for the apply loop. Input from clients and peers waits in the inbox,
// whose limits are in Options. Beyond those limits, a client gets an error and a peer's message is
// dropped.
//
// The queues have the following default limits. On a node with less than 2 GiB of memory, the byte
// limits of received messages and of uncommitted and unapplied entries scale down.
//
//   - Messages from peers: 8,192 messages or 256 MiB. Further messages are dropped and counted, and
//     Raft retransmits them.
//   - Messages to one peer: 8,192 messages or 64 MiB in each class (log entries, bulk data and
//     other messages). Further messages are dropped in the same way.
//   - Appends in flight to one follower: 128 appends (2,048 to another region) or 8 MiB. Further
//     entries wait in the log.
//   - Uncommitted log entries: 64 MiB, or one larger entry. Further entries wait.
//   - Committed but unapplied log entries: the same.
//
// # Invariants
//
//   - A write is acknowledged only after its entry is durable on a quorum and the leader has
//     applied it.
//   - A write has one of three outcomes: committed (a receipt, or the reason why it appended
//     nothing), not applied (*nodeapi.Unavailable with any reason except OutcomeUnknown), or
//     unknown (OutcomeUnknown). If the caller gives up after the write was proposed or forwarded,
//     the outcome is unknown. A write that is still queued is withdrawn, and so is not applied.
//   - A write is retried only if it is certain that it was not applied: either another entry was
//     applied at its index, or the leader reports that it did not propose it. It then goes to the
//     next leader, provided that its caller is still waiting.
//   - A forwarded request is never forwarded again. A request that the network delivers twice has
//     no effect the second time.
//   - Reads are linearizable. A quorum confirms the read index after the read arrives, and the read
//     proceeds once that index is applied locally. Only a single-member cluster skips the
//     confirmation.
//   - The first error from the log, the core or the apply loop is fatal, as is a flusher error that
//     shows that this replica has diverged. The node acknowledges nothing more and closes the
//     Failed channel. The process should then exit, or reopen the node if NeedsRebuild returns
//     true.
//   - A full disk is not fatal. New writes are rejected before they enter the log, entries already
//     in the log wait for space, a follower drops the entries that do not fit, and a leader transfers
//     leadership to a member that has space.
//   - A member that cannot flush applies entries until its memtables reach their limit. It then is
//     not ready, but still votes and appends. It never stops before an entry that its flusher needs.
//   - The raft loop never waits for a sync, so it can hand over while the disk is stalled.
//   - Only the tier daemon, the scrubber, the fetcher, the signer and readers of the ledger,
//     including the apply loop, access the object store. The raft loop and the log writer never do,
//     and no lock that they use is held during an access. Other members rely on an object only once
//     the log records it. A local file is evicted only after its object was read back (see package tier).
//
// # Requirements for callers
//
//   - The methods of a Network must not block, because the steps call them.
//   - A payload must not be modified after it is handed over, in either direction, and must be
//     copied if it is delivered twice.
//   - Two incarnations of a node must not use the same Seed, and two nodes must not share a
//     directory.
package node
