// Package quota bounds what each of many callers takes: how much a second (Rates), and how much at a time (Open).
//
//	who := callers.At(address)
//	if wait := rates.Admit(now, who); wait > 0 {     // 429, and wait is when to come again
//
// Invariants:
//   - Nobody is refused for what others take.
//   - Memory and work do not grow with the number of callers, so a crowd of addresses costs no more than one. When more callers owe
//     something than Rates can hold, those that owe the least are let off.
//   - A caller cannot choose whom it is taken for: hashes are made under a seed that nobody outside the process knows.
//
// All methods are safe for concurrent use. A nil *Rates or *Open has no bound. The caller tells the time, and does the waiting.
//
// # Bytes in flight
//
// This part bounds the bytes that all requests hold at one time, so that slow clients cannot keep the others from memory.
//
//	claim := budget.Claim()
//	defer claim.Release()
//	if !claim.Grow(ctx, n) { // 503; else n bytes may be allocated
//
// Invariants:
//   - Claims above [SmallBytes] leave a sixteenth of the budget to smaller ones, and those leave a sixty-fourth to the ones up to 4 KiB.
//   - Answers that wait for their clients leave half of the budget to other large claims, unless a single one is larger than that allows.
//   - Uploads never wait for each other: when an older one finds no room, the newest one is evicted.
//   - A claim that needs more than its share takes all of the share.
//   - Room goes to the oldest waiter that it is enough for. Every wait is bounded.
//
// A small claim takes no lock while nobody waits. The package starts no goroutine. A [Budget] is safe for concurrent use.
//
// # Bandwidth
//
// This part bounds how many bytes a second go somewhere: to members that copy a snapshot, through a merge, from the
// disk for the scrubber.
//
// A Limiter is a token bucket that can go below zero. A piece of any size is let through as soon as nothing is owed, and is
// paid back by a longer wait before the next one, so the largest piece need not fit into the burst. (In that it differs from
// golang.org/x/time/rate, which refuses what is larger than the burst, and is the better choice where pieces are small and
// the caller may block.)
//
// The caller tells the time and does the waiting. The package knows no clock, and a test or a simulation runs it under its
// own.
package quota
