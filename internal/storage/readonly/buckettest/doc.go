// Package buckettest builds archives for tests. It runs a single-node ledger in memory, and itself
// uploads and publishes the segments. The node has no object store, so the test controls everything
// that is published.
package buckettest
