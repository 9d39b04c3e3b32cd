// Package buckettest makes archives for tests: a ledger of one node in memory, whose segments it puts into a store and
// publishes there. The node knows nothing of the store, so what is published is this package's doing alone.
package buckettest
