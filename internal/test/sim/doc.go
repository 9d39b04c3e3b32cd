// Package sim is a deterministic simulator. It runs production code without goroutines or a real
// clock, so that a seed or a script determines the order of all events and every run is
// reproducible.
//
// # Single-node storage
//
// A [Stack] is the Raft core, write-ahead log and ledger of one node, driven step by step. A
// [Model] is a minimal reference implementation of the ledger. [Script] generates operations from a
// seed, and a [Player] applies them to both. The tests crash the stack at every file system
// operation, fail each of its calls, and corrupt every byte that it wrote.
//
// # Cluster
//
// A [World] is a whole cluster. It steps the production node package on in-memory disks that model
// power loss, with skewed clocks, over a network that encodes every message. The seed first selects
// a [Plan]: the fault classes and their rates, the number of nodes, and file sizes small enough
// that seals, flushes, snapshots and log trims happen constantly. All other options are the defaults
// (options.go). Clients read, write and pay through random nodes (payments.go, pages.go).
// An operator adds, removes and replaces members, transfers leadership, and replaces nodes
// whose disk was wiped.
//
// Some seeds add further scenarios:
//
//   - Initial members, possibly a majority, lose their data directories during or after bootstrap
//     (bootstrap_faults.go). No second cluster may form while any directory records the first, and
//     the remaining nodes must not serve requests that need a quorum.
//   - Links have limited bandwidth and values are large (bandwidth.go).
//   - A sector or an object is persistently unreadable, which must not block other work
//     (badmedia_check.go).
//   - Disks hold little more than the data that cannot be evicted (smalldisks.go).
//   - Access keys are enabled during the run (keys.go).
//
// An auditor records every signed checkpoint that any node serves (signatures.go). At the end, a
// new cluster is created from a disk copied during the run, or from the archive (recover.go,
// store_restore.go). Its checkpoints must not contradict the recorded ones.
//
// # Invariants
//
// During the run (raftcheck.go), the simulator checks Raft's five safety properties, that ledgers
// of equal size have equal roots, that no node fails without an injected fault, and that each
// response reflects all responses that preceded its request. Next, a majority must serve while the
// faults of the other members remain (liveness.go). Then all faults stop, and the cluster must
// converge and serve requests in bounded time. The final checks (check.go, linear.go) verify
// that no acknowledged write is lost, no rejected write was applied, no request took effect twice,
// seqs are dense, every read matches the state of its node, and the history of every key is
// linearizable.
//
// [Run] runs one seed, and the command sim/run runs many. A failure prints the command that
// reproduces it.
//
// Code in this package must not read the real clock, use unseeded randomness, start goroutines or
// depend on map iteration order. Only sim/run imports it.
package sim
