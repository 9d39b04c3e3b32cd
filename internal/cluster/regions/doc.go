// Package regions measures each region's replication lag and decides in which region the leader
// should be.
//
// Every member runs a Monitor, which the raft loop feeds with ticks, committed entries and peer
// requests. Once a second, each member sends the leader a note about itself, and the leader sends
// everyone a survey of all members. Any member can therefore report lag, and a new leader knows the
// progress of a region that it cannot reach. A cluster without regions sends and stores nothing.
//
// # Invariants
//
//   - Leadership moves only to a voter of lower rank, and each voter derives its rank from its own
//     settings. Leadership therefore never cycles, even if the settings differ.
//   - Leadership moves only to a voter that has been healthy and caught up continuously for
//     Options.ReturnAfter in this term.
//   - A lag that the leader cannot determine exactly is marked as a lower bound.
//   - Requests carry ages instead of times, so clocks need not agree.
//
// The package performs no I/O, reads no clock and starts no goroutines.
package regions
