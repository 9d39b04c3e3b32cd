// Package retention decides when a tenant's values expire. It performs no I/O and reads no clock.
//
// Under a retention, a subject has one encryption key for each period, which lasts a calendar month.
// The entry that closes a period is its cut. The period is due when the cut is as old as the retention.
// Package erasure defines periods and cuts, package access stores each tenant's retention, and package
// subject destroys the keys. Package privacy joins them.
//
// # Invariants
//
//   - With a correct clock, no value is due before its retention has ended.
//   - One jump of the clock makes values due at most one month early.
//   - With a correct clock and daily runs, a value expires at most a month and two days late.
package retention
