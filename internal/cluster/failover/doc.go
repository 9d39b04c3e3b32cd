// Package failover makes the surviving members the ledger when the region of its voters is lost, and fences those that were left behind.
//
// The survivors have no leader, so they agree by single-decree Paxos. Any of them runs an attempt:
//
//	survey   who answers, and how far is each? Nothing changes; the operator is shown the Plan.
//	promise  each records the ballot and halts: it follows nobody, so its log is final.
//	accept   each records the decision: the new cluster's id, its members, and the head, whose log goes on.
//	lead     the head applies all of its log, and recovers into the new cluster (identity.Record.Recover).
//
// From then on the head's identity.Failover spreads by calls, which cross the borders of clusters. A member of the former cluster that
// hears of it follows, with the data that it has, if it is listed. Any other is fenced.
//
// # Invariants
//
//   - Unless it is forced, a decision takes a majority of the electorate: the members outside the region of the voters. So two attempts
//     make one cluster, and an attempt that was cut short is finished by the next.
//   - A promise, an acceptance and a fence are in IDENTITY before anybody is told of them.
//   - The head's log has every entry that a survivor knows to be committed.
//   - A member that has granted a lease (Options.FenceAfter) lets no decision be made before the lease is over.
//
// rule.go and succession.go are pure. An Agent starts no goroutine, and reaches files, time and network through its Host. Its methods are
// safe for concurrent use; Tick is for the raft loop alone.
//
// # What the caller must not do
//
//   - Give the raft core a message while the Agent is Halted, or let it campaign while the Agent is Passive.
//   - Force a fail-over without an operator who knows that no other one is made.
package failover
