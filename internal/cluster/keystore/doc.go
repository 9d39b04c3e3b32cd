// Package keystore maintains the store of subject keys for one member of a cluster. Package subject
// reads and writes the keys.
//
// A [Maintainer] probes the store before keys are entrusted to it, tracks which members can open it,
// restores the keys of a backup, completes pending erasures, sweeps the store, and searches for missing
// keys. It sees the node only through a [Host].
package keystore
