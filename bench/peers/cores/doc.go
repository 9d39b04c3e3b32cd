// Package cores commits entries through three members of package raft, or of go.etcd.io/raft/v3, on
// one goroutine.
//
// Both implementations get the same batches, payload and message limits, and the same in-memory
// log, which has no lock and does not allocate. Messages are passed as values. etcd's core is
// driven as a RawNode, without the goroutine and channels of its Node. A batch is complete when all
// three members have applied it. The order and size of the entries are checked.
package cores
