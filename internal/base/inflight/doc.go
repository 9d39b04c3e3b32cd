// Package inflight bounds the bytes that all requests hold at one time, so that slow clients cannot keep the others from memory.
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
package inflight
