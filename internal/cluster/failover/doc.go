// Package failover moves a ledger to its surviving members when the voters' region is lost, and
// fences the members that a failover or a recovery has left behind.
//
// The survivors have no leader, so they agree using single-decree Paxos. Any of them can run an
// attempt, which has four steps:
//
//	survey   Collect each reachable member's log position and show the operator a Plan.
//	promise  Each member records the ballot and stops following any leader, so its log is final.
//	accept   Each member records the decision: the new cluster's ID, its members, and the head,
//	         which is the member whose log the new cluster takes over.
//	lead     The head applies its whole log and recovers into the new cluster.
//
// The head's identity.Failover then spreads through calls that work across clusters. A member of
// the former cluster that is listed in it switches to the new cluster with its existing data. Any
// other member is fenced.
//
// # Recoveries
//
// A recovery (package recovery) is decided offline, by an operator, and fences the other members in
// the same way. Its survivor announces it to them (recovery_announce.go) and posts it in the archive
// (recovery_notice.go). A rehearsal on a copy does the same if the operator does not declare the
// copy, so the members first look for evidence of the original (recovery_fence.go, pulse.go).
//
// That evidence consists of pulses, which are durable counters that the members exchange. A fence
// that might be mistaken must be reversible, so a fenced member applies the uncommitted end of its
// log only in memory, when scribe reconcile asks for it.
//
// # Invariants
//
//   - Unless forced, a decision needs a majority of the electorate: the members outside the voters'
//     region. Concurrent attempts therefore produce one cluster, and an interrupted attempt is
//     completed by the next.
//   - Promises, acceptances and fences are written to IDENTITY before they are announced.
//   - The head's log contains every entry that a survivor knows to be committed.
//   - A member that granted a lease (Options.FenceAfter) blocks any decision until the lease
//     expires. The electorate changes only after half of its members have recorded the next
//     electorate (electorate.go), so a lease also blocks members whose membership is out of date.
//   - If every member that took part in a failover has been removed, the failover is void. The
//     cluster that it created is fenced, and no other cluster is (removed.go).
//   - A member acknowledges no write from when it hears of a recovery until it knows that the
//     recovery is void. The fence of a recovery changes nothing but IDENTITY, so it can be lifted.
//   - A fenced member accepts only admin access keys that a survivor has recently confirmed
//     (admins.go).
//   - A node that a longer ledger lists as a member stops serving (otherledger.go).
//
// rule.go, electorate.go and succession.go perform no I/O. An Agent starts no goroutines and
// accesses files, time and the network through its Host. Its methods are safe for concurrent use,
// except that only the raft loop may call Tick and ApproveChange.
//
// # Caller obligations
//
//   - Do not deliver messages to the raft core while the Agent is Halted, or let it campaign while
//     the Agent is Passive.
//   - Propose a membership only if ApproveChange accepts it, or an operator overrules it.
//   - Force a failover only if an operator has established that no other one is in progress.
package failover
