// Package buckettest builds archives for tests. It runs a single-node ledger in memory. The package
// uploads and publishes the segments directly. The node has no object store, so the test controls
// everything that is published.
package buckettest
