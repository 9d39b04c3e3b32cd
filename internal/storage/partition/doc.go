// Package partition says how a ledger is divided into segments, and which neighbours should be merged.
//
// A [Partition] follows from the log alone, so all members have the same one at the same entry. [Plan] and [Pace] are the policy of merges:
// they decide what a leader proposes, and never what a member builds.
//
// The package is pure: no I/O, no goroutine. The time is handed in.
package partition
