// Package checklist defines the steps that remain after a ledger has gone back in time, the restrictions
// that last until those steps are done, and the replicated record of the operator's progress. It performs
// no I/O.
//
// A data directory notes the Event and its Risks at its first start in the new cluster (package datadir).
// The node then puts a List into the log, and the operator adds marks to that List. The node enforces the
// restrictions and reports which steps remain, and package doctor explains them. To add a step, add a row
// to Steps.
//
// # Invariants
//
//   - A List belongs to one Event. The List of a later restore or recovery replaces it, and inherits none
//     of the operator's marks. That of a failover continues it.
//   - A restriction outlasts every later Event, and ends only with its mark.
//   - A change of addresses is no Event, so the List stays as it is.
//   - The steps of a List are chosen once, so a later version adds none to an old List.
//   - Steps and restrictions are names, and not fields, because earlier versions reject an unknown field.
//   - A List is immutable.
package checklist
