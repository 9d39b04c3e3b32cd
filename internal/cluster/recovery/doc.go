// Package recovery repairs a cluster after a disaster. It covers offline recovery of a stopped
// member, export of a lost region's unreplicated writes, and the return of a fenced member after a
// failover.
//
// # Offline recovery
//
// Recovery works on the data directory of a stopped member, the survivor. If a majority is
// permanently lost, the survivor becomes a single-node cluster: a new configuration is appended to
// its log in a new term. If all addresses have changed, each member is given the new list and the
// log is unchanged. Either way the ledger keeps its entries, root and archive, but gets a new
// cluster ID, which locks out members that were left behind. Unless the directory is a copy, the
// recovery is also recorded for package failover, which fences those members. Unfence lifts such a
// fence.
//
// Prepare locks the directory and returns a Plan. After an operator approves it, Recovery.Do writes
// the new cluster and the pending entry to IDENTITY, appends the entry, and clears it from
// IDENTITY.
//
//   - Prepare changes only the lock file. It applies the whole log in memory first.
//   - The first write of IDENTITY is the commit point. After a crash before it, the node starts as
//     usual. After a crash following it, the next node or recovery finishes the job
//     (identity.Record.FinishRecovery).
//   - Every entry that may have been acknowledged is kept, committed or not.
//   - The caller must show an operator Plan.Lost and Plan.Notes before calling Do, and must not
//     recover two members of one cluster separately: both would continue under the ledger's name.
//
// # Tail files
//
// A tail is the end of a lost member's history, including its unreplicated writes
// (docs/reference/format/tail.md). SeekTails finds a start at which the tail and the surviving
// ledger have the same root, NewestTail picks the most up-to-date of several members' tails, and
// TailReader reads the entries.
//
//   - The header holds the ledger's root before and after the entries. A reader succeeds only if
//     the entries lead from one to the other, so none was changed, dropped or added. The file is
//     not signed: anyone who can write it can forge it.
//   - A tail may start before the histories diverge, but never after.
//   - Writers and readers hold one entry at a time.
//   - The caller must verify the whole file (CheckTail) before acting on any entry.
//
// # Failback
//
// RejoinService.Begin saves and verifies tails/<cluster>.tail, and commits by writing FAILBACK.
// With the node closed, FinishRejoin then moves the state to former/<cluster>/, creates a new log
// and IDENTITY, and removes FAILBACK.
//
//   - No data is deleted, and the tail is saved before anything else changes.
//   - The directory always has an IDENTITY, so it is never mistaken for a new one that could
//     bootstrap a cluster.
//   - FinishRejoin is safe to interrupt. It is called at every start and must succeed before the
//     node is opened.
//   - The member returns with a new instance ID and an empty log, so none of the lost history
//     reaches the new cluster.
package recovery
