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
package clock
