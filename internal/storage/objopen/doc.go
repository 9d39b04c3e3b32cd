// Package objopen opens the object store named by a configuration or a bucket URL.
//
// Opening a store sends no request. An outage, rejected credentials or a missing bucket is reported
// on first use, so a node can start and accept writes without its store. Settings that can never
// work, such as an empty bucket name or an invalid prefix, are rejected immediately.
//
// The package starts no goroutines. The caller must call Close once a store is no longer in use.
package objopen
