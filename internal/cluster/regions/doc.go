// Package regions measures how far each region is behind, and decides in which of them the leader stands.
//
// Every member has a Monitor, which its raft loop tells of ticks, of committed entries and of other members' requests. Once a
// second each member sends the leader a note on itself, and the leader sends all a survey of the members. So any member can be asked,
// and a new leader knows how far a region had come that it cannot reach. A cluster without regions sends and keeps nothing.
//
// # Invariants
//
//   - The lead only moves to a voter of a lower rank, and each voter takes its rank from its own settings. So it never goes round in a
//     circle, however the settings differ.
//   - The lead only moves to a voter that was fit and has kept up for Options.ReturnAfter, without a break, in this term.
//   - A lag that the leader cannot know in full is marked as a lower bound.
//   - Requests carry ages and no times, so clocks need not agree.
//
// The package is pure: it does no I/O, reads no clock and starts no goroutine.
package regions
