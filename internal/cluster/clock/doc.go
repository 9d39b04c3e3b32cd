// Package clock decides what time it is in a cluster whose members' clocks may be wrong, and how old entries are. It is pure: the
// caller reads the clocks and carries the messages.
//
// A machine has two clocks. The monotonic one measures durations, and may stand still while the machine sleeps. The wall clock tells
// the time of day, and may be set to anything at any moment. A [Reading] has both.
//
//   - [Survey] asks the other members for their wall clocks, and carries the answers forward by the monotonic clock.
//   - Its [Verdict] gives the cluster's time: this member's wall clock while that is near the median, and else the median.
//   - [Report] says how the wall clock, the cluster's time and the time of the newest entry differ, and what follows for reads.
//   - [Ages] measures how long entries have been in the ledger, whatever times they carry.
//
// Entry times never decrease, so a time that is too late stays in the ledger, and one that is too early does not. Where clocks leave a
// choice, the earlier one is taken. No rule of consensus depends on this package.
//
// Survey and Ages have no locks. Verdict and Report are values.
//
// # Replica freshness
//
// This part knows how old the state of a replica is.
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
package clock
