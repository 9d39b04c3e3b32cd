// Package history reads a ledger's puts, deletes and erasures as the rows of a table, in seq order
// and up to a checkpoint.
//
// An erasure has a row if, and only if, an earlier row is a value of its subject. An export of one
// customer's prefix therefore says nothing about the people of another. An expiry is read like an
// erasure, but its row has an op of its own, because it leaves the newer values of its subject.
//
// If the client has verifier keys, each row is proven before it is yielded, and so is that no row is
// omitted. The exceptions are the extent of a batch, which no hash covers, and the completeness of
// the erasures for an access key with prefixes.
//
// An iteration reads erasures in a goroutine, and waits for it before it ends.
package history
