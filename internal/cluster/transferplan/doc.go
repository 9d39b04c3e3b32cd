// Package transferplan turns the body of POST /v1/transfers into commands, and their results into outcomes.
// docs/reference/format/transfer.md specifies both.
//
// Applying a command decides whether a transfer is applied or declined. This package does what needs no
// atomicity: it builds the records, and compares a redelivery with the record that exists. A later step of a hold
// is built from the hold's state, and is stale if that changes (command.Decision.Assumed). A sweep takes the
// balance that it sees, and is planned again if its debit fails.
//
// # Runs
//
// A [Plan] decides its list in runs, each of which is one chain of commands. Its owner repeats these steps
// until [Plan.IsDone], and neither of the two methods waits for the cluster:
//
//  1. [Plan.NextRun] returns the commands of the leading open transfers.
//  2. The owner makes one attempt to write them, and catches up if [Plan.NeedsBarrier].
//  3. [Plan.Settle] records the results.
//
// An ordinary list is one run. A run ends before a transfer that reads what the run writes. If a transfer
// gets no outcome, the rest of its run is stale (command.Decision.Follows), and is planned again. A later
// transfer is therefore never declined for the lack of money that a repetition may still bring.
//
// Planning a transfer again is always safe, because its record can be written only once.
package transferplan
