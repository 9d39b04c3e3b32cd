// Package cores takes entries through three members of package raft, or of go.etcd.io/raft/v3, on one goroutine.
//
// Both sides get the same: a batch in one call, the same payload, the same limits on messages, and the same log in memory, which
// has no lock and allocates nothing. Messages are handed over as values. etcd's core is driven as a RawNode, without the goroutine
// and channels of its Node. A batch is done when all three members have applied it; order and size of the entries are checked.
package cores
