// Package membership decides who is a member of the cluster, and with which role. A Change is what somebody asks for, a Policy what
// the leader does by itself. Both turn the leader's raft.Status into the next membership, which package node proposes.
//
// Every member has a Detector, which it tells of ticks, of whatever comes from another member, and of their Reports. A leader takes
// Evidence from it. Levels judges upgrades.
//
// # Invariants
//
//   - A member is replaced only after one leader has watched, in one term, that no member heard it for Policy.ReplaceAfter.
//   - A member with a region is replaced only if another one there was heard all that time, or a new directory claims its place.
//   - The members that are up are a majority of the voters before and after, and one of them has the ledger's signing key.
//   - A learner by choice gets no vote, and is not removed, unless somebody asks for it.
//   - Above level 3 a cluster rises only by a confirmation, or when no older program has had a part in it.
//
// The package is pure: it does no I/O, reads no clock and starts no goroutine.
package membership
