// Package route decides which endpoint a client asks, in a ledger that has regions. It is pure: the caller sends the requests, reads the
// clock, and guards a Table against concurrent use.
//
//	Due → Begin → a probe of each endpoint → Answered or Failed, while Patience lasts → End
//	Order → the request → Heard, and Served, Refused or Failed
//
// # Invariants
//
//   - Endpoints are numbers, in the order in which the user has named them. No answer adds one.
//   - Order names every endpoint: one that seems dead comes late, and is still tried.
//   - The generation only grows. An endpoint is Outdated until it has shown the newest one, and must get nothing but probes.
//   - A survey lasts for Limit at most, and waits only for answers that could change the choice.
package route
