// Package membership decides which nodes are cluster members and with which roles. A Change is a
// requested change; a Policy describes the changes that the leader makes on its own. Both compute
// the next membership from the leader's raft.Status, and package node proposes it.
//
// Every member runs a Detector, a failure detector fed with ticks, peer messages and peer Reports.
// The leader takes Evidence from it. Levels evaluates upgrades.
//
// # Invariants
//
//   - A member is replaced only after one leader, within one term, has observed that no member had
//     contact with it for Policy.ReplaceAfter.
//   - A member with a region is replaced only if another member of that region was reachable
//     throughout, or a new directory claims its place.
//   - The available voters are a majority before and after every change of the voters, whether
//     requested or automatic (CheckQuorum). A voter that cannot append is not available (Faults).
//   - A Fault never causes a removal.
//   - A member is replaced only if a live member holds the signing key.
//   - A permanent learner is never promoted or removed automatically.
//   - The feature level rises above 3 only on confirmation, or if no older binary has ever been a
//     member.
//
// The package performs no I/O, reads no clock and starts no goroutines.
package membership
