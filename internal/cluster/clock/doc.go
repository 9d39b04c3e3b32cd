// Package clock determines the time in a cluster whose members' clocks may be wrong, the age of
// entries, and the staleness of a replica. It performs no I/O: the caller reads the clocks and
// delivers the messages. No type is safe for concurrent modification, and consensus does not depend
// on this package.
//
// A [Reading] holds both of a machine's clocks. The monotonic clock measures durations, but may
// stop while the machine sleeps. The wall clock gives the time of day, but may be set to any value
// at any moment.
//
// # Which clock a node uses
//
//   - The monotonic clock measures deadlines, backoff, and the ages that trigger a seal, an upload
//     or an eviction.
//   - Cluster time gives entries their timestamps, and decides the expiry of access keys and
//     signing keys.
//   - The object store's clock decides the expiry of S3 Object Lock, and when the sweep deletes
//     unreferenced objects.
//
// # Cluster time
//
//   - [Survey] polls the other members' wall clocks and extrapolates them with the monotonic clock.
//   - Its [Verdict] gives the cluster time: the local wall clock if it is close to the median, and
//     otherwise the median.
//   - [Report] compares the wall clock, the cluster time and the newest entry's time, and derives
//     the consequences for reads.
//   - [Ages] measures how long entries have been in the ledger, regardless of their timestamps.
//
// Entry timestamps never decrease, so a timestamp that is too late has a lasting effect, whereas a
// timestamp that is too early does not. When the clocks are ambiguous, the earlier time is used.
//
// # Replica staleness
//
// A member queries the leader and records the local time of the query. The leader reads the time,
// confirms its leadership with a quorum, and responds with the ledger's size and root and a signed
// timestamp (sign.Time). Once the member has applied that many entries, it has every write from
// before its query. Its staleness is therefore the time since the query, and no clocks of different
// machines are compared. [FreshnessTracker] holds this state; package signer sends the messages.
//
//   - Staleness is never underestimated. It uses the monotonic clock, or the wall clock if that has
//     advanced more, as it does after the machine has slept.
//   - A signed timestamp is served only with a checkpoint that covers it, so a quorum has agreed on
//     its root.
package clock
