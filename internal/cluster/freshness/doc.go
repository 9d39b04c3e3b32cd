// Package freshness knows how old the state of a replica is.
//
// A member asks the leader, and notes by its own clocks when it did. The leader then takes the time, has a quorum confirm that it still
// leads, and answers with the ledger's size and root, and with a signed time (sign.Time). Once the member has applied that much, it has
// all writes from before its question. So its age is the time since that question, and no two machines' clocks are compared.
//
// Invariants:
//   - An age is never too small. It goes by the monotonic clock, or by the wall clock where that shows more, as after a machine has slept.
//   - A signed time is shown only beside a checkpoint that covers it, so a quorum has agreed on its root.
//
// The package is pure, and nothing in it is safe for concurrent use. Package signer sends the messages.
package freshness
