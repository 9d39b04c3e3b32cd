// Package discovery finds the cluster for an empty node: the node joins the cluster that exists, or
// bootstraps one with other empty nodes. See docs/reference/format/discovery.md for the wire
// format.
//
// UDP beacons, seeds and DNS only suggest addresses. A node calls each address over the members'
// authenticated transport, and the two exchange Cards. Core decides from the cards that it receives
// in response to its own calls:
//
//  1. A node that learns of a cluster member records that fact, joins, and never bootstraps.
//  2. Otherwise it backs (agrees to accept a proposal from) the empty node with the lowest instance
//     ID, unless something blocks a bootstrap (blockers.go), such as a ledger in its object store
//     (clearance.go).
//  3. A node that all its peers back drafts a Proposal, polls them again, and then promises to it.
//  4. The other initial members promise when they see the proposal. A promise is the agreement of
//     package bootstrap, so the cluster starts once all initial members have recorded it.
//
// # Invariants
//
//   - A State is durable before it appears on a card.
//   - Each node has a ticket, a number that only increases (State.Ticket). A proposal names one
//     ticket of each initial member. Under one ticket, a node backs one proposer and makes at most
//     one promise.
//   - A promise is abandoned only if an initial member has used the ticket that the proposal names
//     for something else. The cluster of such a proposal has not started and never will. A
//     directory therefore bootstraps at most one cluster, and fewer than 2×Expect directories never
//     bootstrap two.
//   - If two proposals both start, at least one was made without a response from any member of the
//     other proposal. To see why, suppose that each proposer had such a response. A member backs
//     its own proposer from before that proposer's draft until it promises, so it could have backed
//     the other proposer only before that draft. Each proposer polls after its own draft, so each
//     draft would have to precede the other, which is impossible.
//   - No node proposes while Expect listed addresses are unresponsive, so nodes that are all listed
//     never bootstrap two clusters.
//
// No invariant depends on a clock. Times are durations since process start and are never sent.
//
// # Structure
//
// Core and Beacons are state machines without I/O or locks. The caller reports events to Core
// (Suggest, List, Called, Answered, Failed), calls the addresses that Due returns, and acts on
// Next. If Next returns Step.Record, the caller runs WriteState, Recorded and Next again.
//
// Finder drives both state machines for one process. The caller calls StartFinder, Seek (empty
// nodes only), Joined and Close, in that order. Incoming calls arrive on the raft port, whose owner
// passes them to Finder.Guest. Finder runs one goroutine that schedules calls, one goroutine per
// call, and one for DNS. With broadcast or multicast, it also runs one sender, and one receiver per
// socket. Close waits for all of them. One mutex guards both state machines and is never held
// during I/O.
package discovery
