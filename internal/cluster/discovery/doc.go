// Package discovery decides which cluster an empty node belongs to: it joins the one that exists, or founds one with others.
// docs/reference/format/discovery.md has the bytes, and package finder is the shell with sockets, clock and goroutines.
//
// Datagrams (Beacons), seeds and DNS only suggest addresses. A node calls each address over the members' authenticated connections, and
// the two show each other their Card. Core decides by the cards that answer its calls:
//
//  1. A node that hears of a member records that, joins, and never founds anything.
//  2. Otherwise it backs the empty node with the lowest instance, unless something speaks against a founding (Core.obstacle).
//  3. A node that is backed by all that it hears drafts a Proposal, asks all of them again, and then promises itself to it.
//  4. The other founders promise themselves when they see the proposal. A promise is the agreement of package founding, whose rule
//     says when the cluster begins: when all founders have recorded it.
//
// # Invariants
//
//   - A State is durable before any card shows it.
//   - A proposal names a ticket of each founder. A ticket backs one node and makes at most one promise, and tickets only rise.
//   - A promise is given up only when a founder has spent its ticket otherwise. Such a proposal has not begun and never will. So a
//     directory founds at most one cluster, and fewer than 2×Expect directories never found two.
//   - Of two proposals that both begin, at least one was made without an answer from any founder of the other. A founder backs its
//     proposer from before the draft until it promises, so it could have backed the other proposer only before that draft. Each
//     proposer asks after its own draft, so each draft would be older than the other.
//   - No node proposes while Expect listed addresses are silent. So nodes that are all listed never found two clusters.
//
// No invariant rests on a clock. Times are durations since the start of the process, and never leave it.
//
// # The caller's loop
//
//	Suggest, List, Called, Answered, Failed    what has happened
//	Due                                        the addresses to call now
//	Next                                       what to do; after Step.Record: WriteState, Recorded, and Next again
//
// Core and Beacons do no I/O and have no lock.
//
// # Finder
//
// This part runs discovery for one process: it sends and receives beacons, looks names up, calls the addresses that package
// discovery wants called, answers the calls of others, and asks for or grants a join.
//
//	Start ─→ Seek (an empty node only) ─→ Joined ─→ Close
//
// Calls arrive on the raft port, whose owner hands them to Finder.Guest.
//
// # Goroutines
//
// One starts the calls that are due, and each call has one. One looks names up. With broadcast or multicast one sends, and one for
// each socket receives. Close joins all of them. One mutex guards both cores; nothing waits for the network or the disk under it.
package discovery
