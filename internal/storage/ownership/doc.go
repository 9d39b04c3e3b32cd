// Package ownership gives each store one owner. An archive, a key store and a backup location each
// hold a [Record] that names the owning cluster and is changed only by conditional writes.
// docs/reference/format/owner.md has the format and the rules.
//
// The owner is the cluster with the recorded ID that continues the recorded history, while no other
// holds the lease. A copy of a cluster's disks has the same ID, so the lease belongs to a session: a
// random number that only the running members share ([Sessions]). Each member has a [Keeper] for each
// shared store. The leader's Keeper renews the lease.
//
// # May this node delete from the bucket?
//
// Three files have the answer, in this order:
//
//  1. tier/deletion.go lists everything that deletes from an archive, and decides which member
//     sweeps and which objects it keeps.
//  2. decide.go decides whether the member's cluster owns the store.
//  3. permission.go says how long that verdict stays valid, and what a takeover keeps.
//
// docs/internals/ownership.md gives the reasons for the design.
//
// # Invariants
//
//   - Only a member that knows the record's session may change the store.
//   - A data directory that has seen another owner renew the record never takes the store without
//     an operator's command, unless a failover made its cluster that owner's successor.
//   - After a takeover by another cluster, or under another host name or path, the objects that the
//     previous owner may reference are kept for [FormerRetention].
//   - No decision compares the clocks of two machines.
//
// The methods of Keeper and Sessions are safe for concurrent use.
package ownership
