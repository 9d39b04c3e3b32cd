// Package ownership gives each store one owner. An archive, a key store and a backup location each
// hold a [Record] that names the owning cluster and is changed only by conditional writes.
// docs/reference/format/owner.md has the format and the rules.
//
// A copy of a cluster's disks has the same cluster ID as its original, so the record also names a
// session: a random number that only the running members share ([Sessions]). Each
// member has a [Keeper] for each shared store. The leader's Keeper renews the record, and all of
// them decide from it whether their member may change the store.
//
// # Invariants
//
//   - Only a member that knows the record's session may change the store.
//   - A data directory that has seen another owner renew the record never takes the store without
//     an operator's command, unless a failover made its cluster that owner's successor.
//   - A takeover that cannot prove that the previous owner has ended sets Record.KeepsFormer. Until
//     an operator clears it, nothing that the previous owner may reference is deleted.
//   - No decision compares the clocks of two machines.
//
// The methods of Keeper and Sessions are safe for concurrent use.
package ownership
