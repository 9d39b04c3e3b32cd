// Package recovery makes a cluster out of what is left of one, while no node runs. It works on the data directory of a member
// that is stopped, the survivor:
//
//   - A majority is lost for good: the survivor becomes a cluster of one. Its log gets a configuration that says so, behind all
//     that it has, in a term of its own.
//   - All addresses have changed at once: each member is given the new list. The log stays as it is.
//
// The ledger goes on, with its entries, root and archive. The cluster is another one, so that no member that was left behind
// takes part in it: messages and connections carry the cluster's id. An operator decides, who alone can know that the others
// do not come back.
//
//	Prepare: lock → Survivor → Plan ─→ the operator agrees ─→ Do: IDENTITY names the new cluster, and the entry that is due
//	                                                              → the log gets the entry → IDENTITY: nothing is due
//
// # Invariants
//
//   - Prepare changes nothing but the file of the lock. The whole log is read and applied, in memory, before anything is changed.
//   - The first write of IDENTITY decides. Cut short before it, the node starts as it always did; behind it, whoever opens the
//     directory next, a node or another recovery, finishes (identity.Record.FinishRecovery).
//   - An entry that may have been acknowledged is kept: all of the log counts, committed or not.
//
// # What the caller must not do
//
//   - Call Do without having shown the plan to somebody who can judge it: what is lost is in Plan.Lost and Plan.Notes.
//   - Recover two members of one cluster alone. Each would go on with the ledger's name.
//
// # Tail files
//
// This part is the file in which a member of a lost region hands out the end of its history (docs/reference/format/tail.md).
//
//	Source ─→ Seek: a header whose beginning the ledger has too ─→ Newest of the members ─→ Reader
//
// # Invariants
//
//   - The header names the ledger's root before and behind the entries. A Reader ends without an error only if its entries lead from
//     the one to the other, so none is changed, left out or added. The file is not signed: whoever can write it can write another.
//   - A tail may begin before the histories part, never behind that.
//   - Writer and reader hold one entry at a time. The package opens no file and starts no goroutine.
//
// # What the caller must not do
//
//   - Act on an entry before the whole file has been read once (Check).
//
// # Rejoining after a fail-over
//
// This part is a fenced member's part of a fail-back: it hands out its tail, and becomes a member of the cluster that has gone on.
//
//	Service.Begin: tails/<cluster>.tail is durable and read back → FAILBACK, which decides → Begun
//	Finish, with the node closed: the state moves to former/<cluster>/ → a new log → the new IDENTITY → FAILBACK goes
//
// # Invariants
//
//   - Nothing is removed. The tail is saved before anything else changes.
//   - The directory has an IDENTITY at all times, so it never passes for a new one that could found a cluster.
//   - Finish may be cut short anywhere, and is called at every start.
//   - The member goes on with a new instance and an empty log: nothing of the lost history reaches the new cluster.
//
// # What the caller must not do
//
//   - Open the node before Finish has returned without an error.
package recovery
