// Package rejoin is a fenced member's part of a fail-back: it hands out its tail, and becomes a member of the cluster that has gone on.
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
package rejoin
