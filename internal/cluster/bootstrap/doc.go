// Package bootstrap implements the protocol by which several new data directories form one cluster,
// and the state that each directory persists for it.
//
// An empty directory must never impersonate an existing ledger. The initial members (a Plan)
// therefore bootstrap only after each has confirmed that it is empty, and no two bootstraps produce
// the same cluster ID:
//
//   - A new directory picks a random instance ID and persists it before announcing it (State).
//   - Once the member with the lowest node ID has seen that all others are empty, it records every
//     member's instance ID. This list is the agreement. Each other member adopts the agreement from
//     any peer, provided that the agreement names the member's own directory.
//   - The cluster ID is the hash of the plan and the agreement, so it is as random as the instance
//     IDs.
//   - A member starts voting and storing entries once two conditions hold. First, every initial
//     member has either recorded the agreement or lost its original directory. Second, a majority
//     of the initial members still have their directories.
//
// As a result, once any node has started, every surviving initial directory knows the cluster and
// refuses to bootstrap another. A member whose directory was replaced learns of the cluster as long
// as one such directory remains.
//
// An agreement is never abandoned, so conclusions drawn from a response stay valid however old it
// is. If a majority of the directories are replaced before the bootstrap completes, or if the first
// member's replacement makes a second agreement, the bootstrap fails with an error that explains
// what to do.
//
// Before any of this, and also before a node bootstraps alone, Evaluate must find no evidence of an
// existing ledger.
//
// Decide performs no I/O. The caller polls the other members, persists what Decide returns, and
// only then announces it.
package bootstrap
