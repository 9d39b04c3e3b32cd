// Package membership decides which nodes are cluster members and with which roles. A Change is a
// requested change; a Policy describes the changes that the leader makes on its own. Both compute
// the next membership from the leader's raft.Status, and package node proposes it.
//
// Every member runs a Detector, a failure detector fed with ticks, peer messages and peer Reports.
// The leader takes Evidence from it. Levels evaluates upgrades.
//
// # Joining and returning
//
// A new member starts as a learner, receives the log or a snapshot, and is promoted once it has
// caught up. One change runs at a time, and can replace several members.
//
// An instance ID distinguishes data directories with the same node ID. A member whose directory was
// wiped has forgotten its votes, so it is rejected until it is removed and joins again. A directory
// that was restored from an old copy lacks entries that its member had acknowledged. The leader
// detects this, and the member rejoins automatically with a new instance ID.
//
// Packages bootstrap and discovery keep an empty or copied directory from replacing an existing
// ledger or member. docs/reference/backups.md has the rules for restores and copies.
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
//   - The feature level rises above identity.Floor only on confirmation, or in a new ledger.
//
// The package performs no I/O, reads no clock and starts no goroutines.
package membership
