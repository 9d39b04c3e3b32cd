// Package failback returns the members of a lost region to the surviving cluster and restores their
// votes. It is a client of both sides and keeps no state: each run inspects the current situation
// and performs the remaining steps.
//
// [Inspect] surveys the cluster and [Survey.Plan] computes the steps. Once the operator confirms,
// [Survey.Do] runs them:
//
//  1. Each fenced member joins as a learner, saves its unreplicated writes (its tail) and resets
//     its state (see package recovery).
//  2. All returning members catch up.
//  3. The former voters are promoted and leadership is transferred to one of them.
//  4. The temporary voters are demoted, and the former standbys rejoin.
//
// The survey covers every failover that led to the cluster. [FormerRole] decides the role of each
// member, and [Survey.FindTails] lists the tails of all of those failovers for package reconcile.
//
// [LeaderSearch] asks the members that scribe recover would leave out whether they are really lost.
//
// # Invariants
//
//   - Roles change through ordinary membership changes, so the cluster keeps its identity and no
//     write is lost.
//   - No vote moves until every returning member has caught up.
//   - A member discards its state only on an order that names a root common to both histories, and
//     it first saves everything after that root.
package failback
