// Package checklist defines the steps that remain after a restore or a recovery, and the replicated
// record of the operator's progress. It performs no I/O.
//
// A data directory notes the Event at its first start in the new cluster (package datadir). From
// feature level 8, the node then puts a List into the log, and the operator adds marks to that List.
// The node reports which steps remain, and package doctor explains them. To add a step, add a row to
// Steps.
//
// # Invariants
//
//   - A List belongs to one Event. The List of a later Event replaces it, and inherits none of the
//     operator's marks. A ledger that withholds values continues to do so.
//   - A failover or a change of addresses is no Event, so the List stays as it is.
//   - The steps of a List are chosen once, so a later version adds none to an old List.
//   - A List is immutable.
package checklist
