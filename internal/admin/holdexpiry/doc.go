// Package holdexpiry voids the holds of money that have passed their deadline. It is a client of the ledger,
// and follows the records of the books to know which holds are open. Many books share one list.
//
// # Invariants
//
//   - The state is only a cache of the records up to a position. If it is lost, or if the ledger no longer
//     has that position, the records are read again from the start.
//   - A hold leaves the state when its closing is read, and not when its void is sent. A restore that loses
//     the void therefore cannot leave the hold open and forgotten.
//   - The state decides no void. [client.Client.ExpireHold] reads the reservation again, and compares its
//     deadline with two clocks. Runs can therefore be killed, repeated or run concurrently.
//   - Memory grows only with the open holds.
package holdexpiry
