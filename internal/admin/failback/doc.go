// Package failback brings the members of a lost region back into the cluster that has gone on, and gives them their votes again. It is
// a client of both sides, and keeps no state: each run looks at what holds, and does the rest.
//
//	Look → Survey.Plan ─→ the operator agrees ─→ Do: each fenced member joins as a learner, saves its tail and begins anew (package rejoin)
//	                                                 → all catch up → promote → transfer → demote the stand-ins
//
// # Invariants
//
//   - Roles change by ordinary changes of the membership, so the cluster stays the same one, and no write is lost.
//   - No vote moves before every member that returns has caught up.
//   - A member gives its state up only for an order that names a root which both histories have. It saves all behind that.
package failback
