// Package keystore maintains the store of subject keys for one member of a cluster. Package subject
// reads and writes the keys.
//
// A [Maintainer] probes the store before keys are entrusted to it, tracks which members can open it,
// restores the keys of a backup, completes pending erasures, sweeps the store, and searches for missing
// keys. It sees the node only through a [Host].
//
// The package starts no background work itself. The node's table of tasks has a row for each of [Tasks].
// A task waits, sets timeouts and starts concurrent work only through package stepwise, so a node in
// manual mode runs the same code in steps.
package keystore
