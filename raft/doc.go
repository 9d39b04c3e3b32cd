// Package raft implements Raft leader election, log replication and membership changes as a
// deterministic state machine.
//
// # Determinism
//
// A Core performs no I/O, reads no clock, starts no goroutines and takes no locks. Time enters
// through Tick, the network through Step and Ready.Messages, the disk through Ready and Advance,
// and randomness through a seed. The same sequence of calls always produces the same results, so a
// test can run a whole cluster. A Core must be used by a single goroutine.
//
// # Event loop
//
// The caller drives the Core with a loop like this:
//
//	for {
//		wait for a tick, a message, a proposal, a read or a progress report
//		c.Tick() / c.Step(m) / c.Propose(cmds) / c.ReadIndex(ctx) / c.Advance(progress)
//		for c.HasReady() {
//			rd, err := c.Ready()
//			send rd.Messages
//			pass rd.Number, Install, HardState, Entries and AfterSync to the log writer
//			pass rd.Committed to the apply loop
//			serve rd.ReadStates once their indexes are applied
//			start fetching rd.Offer; when it is complete, call c.Restore(snapshot)
//		}
//	}
//
// The log writer persists all queued Readys with one sync, sends their AfterSync messages, and
// reports the number of the last one in Progress.Persisted. The apply loop reports
// Progress.Applied. Neither blocks the event loop: the Core produces new Readys while earlier ones
// are still being written and applied. It tracks whether each entry is in memory, being written,
// durable, committed, dispatched to the apply loop, or applied.
//
// # Replication
//
// Appends are built when the caller takes a Ready. Each peer gets the entries proposed since the
// previous Ready in one message, which also carries the commit index. The leader pipelines appends
// to a peer whose log is known to match (PeerReplicate). After a message is lost, it sends one
// append at a time until it finds the match point (PeerProbe). A peer that needs compacted entries
// is offered a snapshot; this package carries only the snapshot's metadata (PeerSnapshot). In each
// remote region, one member receives committed entries and relays them to the region's learners
// (PeerRelayed).
//
// # Elections
//
// A vote is durable before it is sent or counted, so an election takes two syncs in a row. A
// member's election timer therefore starts only when its vote is durable, and a candidate counts
// late votes until it wins the next pre-vote (see election.go).
//
// # Files
//
//	core.go, step.go         state and ticks; message validation and dispatch
//	election.go              pre-vote, voting and role changes
//	replicate.go, peer.go    leader side of replication: peer progress, appends, commit rule
//	append.go                follower side of replication
//	heartbeat.go, read.go    heartbeat rounds, check-quorum and ReadIndex
//	change.go, configs.go    membership changes and the configurations in the log
//	region.go                selection of a relay for each remote region
//	relay.go, upstream.go    sending and receiving relayed entries within a region
//	transfer.go              leadership transfer
//	instance.go, dataloss.go member identity; members that lost acknowledged entries
//	snapshot.go              log compaction, snapshot offers and restores
//	log.go, ready.go         the in-memory log; Ready and Advance
//
// The scenarios in testdata/*.txt illustrate the protocol and are best read in order.
//
// # Invariants
//
//   - The term and the commit index never decrease, and a vote never changes within a term, even
//     across restarts.
//   - A node counts its own copy of an entry, and its own vote, only once it is durable. A leader
//     may replicate entries while its own write is in progress, but no decision depends on state
//     that a crash could lose.
//   - A leader commits by counting replicas only for entries of its own term (Raft §5.4.2). It
//     therefore starts its term with an EntryNoop and serves no reads until that entry is
//     committed.
//   - Committed entries are dispatched in order, once per Core, and only after they are durable on
//     this node. The state machine is never ahead of the durable log.
//   - A read's index is at least the commit index at the time the read arrived. The read is
//     released only after a quorum has shown that it was in the leader's term after the read
//     arrived: by acknowledging a heartbeat round or, for the follower that forwards the read, by
//     that request. Reads do not depend on clocks.
//   - A node that is in contact with its leader grants no votes, and a node starts an election only
//     after winning a pre-vote. A partitioned or removed node therefore cannot disrupt the cluster
//     (thesis §4.2.3, §9.6). A leadership transfer is exempt from both rules, and a sole voter and
//     Campaign skip the pre-vote. A leader that loses contact with a quorum steps down.
//   - The time that votes wait for disks does not end an election, so a majority that can commit can
//     also elect. Timeouts do not grow with failed elections.
//   - A configuration takes effect when it is appended to the log and is rolled back if its entry
//     is truncated (Raft §6). Only one change is in progress at a time. Voter changes go through a
//     joint configuration, in which decisions need a majority of both voter sets.
//   - A member is identified by its ID and its instance, which identifies its data directory.
//     Responses from an instance other than the configured one are rejected, and a removed instance
//     is rejected permanently. Votes are granted on log and term alone, and each vote names the
//     candidate's instance.
//   - A member that has lost acknowledged entries does not count toward any quorum.
//   - A snapshot never discards acknowledged entries: if the log contains the snapshot's last
//     entry, the entries after it are kept.
//   - Memory use is bounded. Config limits the in-memory log tail (MaxUncommittedBytes), each batch
//     of committed entries (MaxCommittedBytes), dispatched but unapplied entries
//     (MaxApplyingBytes), appends in flight to a peer (MaxInflightAppends, MaxInflightBytes) and
//     pending reads (MaxPendingReads). Callers that exceed a limit get ErrOverloaded.
//
// # Caller obligations
//
// The caller must not:
//
//   - Send an AfterSync message, or report Persisted, before the sync has returned. A failed sync
//     must terminate the process.
//   - Persist Readys out of order, or persist only one of HardState and Entries.
//   - Delete log entries before calling Compact with a durable snapshot that covers them.
//   - Modify the Data of an entry that it has proposed or received.
//   - Modify the entries of a message. Messages to different peers may share them.
//   - Reuse a seed across restarts of a node. A response to a read from the earlier process could
//     then match a read of the later one.
//   - Continue after an error that wraps ErrInvalidState or comes from the LogReader. Either the
//     log is unreadable or the contract was violated, and the Core fails all further calls. Other
//     errors leave the Core unchanged.
//
// Citations such as "Raft §5.4.2" refer to Ongaro and Ousterhout, "In Search of an Understandable
// Consensus Algorithm" (extended version). "Thesis" refers to Ongaro, "Consensus: Bridging Theory
// and Practice".
package raft
