// Package idempotency remembers the last writes that had an idempotency key, so that a retry gets the first receipt and appends nothing.
//
// A [Window] is part of the replicated state: every member adds the same writes in the same order, and the manifest has the window as of
// its seal point ([Encode]).
//
// The package is pure: no I/O, no clock, no goroutine.
package idempotency
