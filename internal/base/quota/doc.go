// Package quota limits resource use. It provides per-caller limits ([Rates] and [Open]), pools that
// callers share ([Slots] and [Budget]) and a bandwidth limiter ([Bandwidth]). It starts no goroutines.
//
// # Per-caller limits
//
// Rates limits each caller's use per second, and Open limits its concurrent use.
//
//	who := callers.At(address)
//	if wait := rates.Admit(now, who); wait > 0 {     // 429; retry after wait
//
// Invariants:
//   - No caller is rejected because of another's use.
//   - The memory and work of Rates do not grow with the number of callers. If more callers are in
//     debt than it can track, the smallest debts are forgiven.
//   - A caller cannot force a collision with another, because callers are hashed with a secret
//     per-process seed.
//
// Both types are safe for concurrent use, and a nil *Rates or *Open imposes no limit. The calling
// code supplies the time and does the waiting.
//
// # Shared pools
//
// Neither a slot nor memory can be taken back from its holder. One caller therefore never gets all
// of a pool, and waiters take turns by [Origin]; see [Queue]. A [Gate] takes a request's share and its
// cancellation to the code that reads the object store.
//
// # Memory budget
//
// A Budget limits the total bytes held by all requests, so that slow clients cannot starve the
// others of memory.
//
//	claim := budget.Claim()
//	defer claim.Release()
//	if !claim.Grow(ctx, n) { // 503; otherwise n bytes may be allocated
//
// Invariants:
//   - Claims above [SmallBytes] leave 1/16 of the budget to smaller ones, which in turn leave 1/64
//     to claims of up to 4 KiB.
//   - Responses waiting for their clients leave half of the budget to other large claims, unless a
//     single response exceeds that share.
//   - Uploads never wait for each other: when an older one cannot grow, the newest is evicted.
//   - A claim that needs more than its share takes the whole share.
//   - With [Claim.SetCaller], a response or an expansion has three quarters of its share, and a caller
//     has seven eighths. The same amount stays free for other callers' large claims. Beside one
//     caller's responses, those of the others may always take a quarter of the budget.
//   - Expansions share an additional half of the budget's size, which one at a time may overdraw.
//     They never delay other claims.
//   - Freed capacity goes to the oldest waiter that it can satisfy. Every wait is bounded.
//
// A Budget is safe for concurrent use. A small claim takes no lock unless there are waiters.
//
// # Bandwidth
//
// Bandwidth limits the byte rate of background work, such as snapshot transfer, compaction and
// scrubbing. It is a token bucket whose balance can go negative: a chunk of any size may proceed
// once there is no debt, and lengthens the wait for the next one. By contrast,
// golang.org/x/time/rate rejects anything larger than the burst; prefer it when chunks are small
// and the caller may block.
//
// The caller supplies the time and does the waiting, so tests and simulations can use their own
// clock.
package quota
