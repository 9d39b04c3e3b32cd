// Package regional simulates ledgers that span regions, in the manner of package sim: real nodes
// run on one goroutine, driven by a seed, on disks that model power loss. It has its own world
// because a failover creates two histories, whereas sim.World checks that there is only one.
//
// The nodes run every step of node.AllSteps. Their options come from config.Default through package
// wiring, and a run overrides only sizes and times (process.config).
//
// # Failovers
//
// The tests in failover_test.go lose a region in fixed ways:
//
//	go test ./internal/test/sim/regional -runs 20 -v
//
// TestFailoverAfterSweep fails over to removed members whose objects have been swept (removed_test.go).
//
// # Transactions
//
// TestBank runs the workload of package bank on one cluster whose members fail (bank_test.go).
//
// # Indexes
//
// TestIndexes writes documents and adds and drops indexes during the incidents of TestOperator, and
// compares the result of a query as of every version with that of a scan. It runs a tenth of
// -seeds:
//
//	go test ./internal/test/sim/regional -run 'TestIndexes$' -seeds 2000
//
// # Books
//
// TestBooks pays, holds money and changes account rules during the incidents of TestOperator. An oracle
// replays the final ledger, and finds no broken rule and no money that a void cannot release:
//
//	go test ./internal/test/sim/regional -run 'TestBooks$' -seeds 1000
//
// # The operator
//
// In TestOperator, the seed selects the members, whether there is a lease (regions.fence_after), and
// one or two incidents (incidents_test.go). The operator clones and wipes disks, reuses node IDs,
// changes the members on both sides of a partition, fails over once or twice, and restores. It
// recovers one voter and brings the old members back, and rehearses recoveries without --from-copy
// (recovery_test.go). After each incident it reconciles, fails back and replaces members (settle_test.go), and follows scribe
// doctor blindly until the cluster owns its stores (doctor_test.go). Meanwhile clients
// write and retry through every machine, a watcher follows the ledger, and segments are uploaded,
// evicted, compacted and swept. Nodes start and reopen through package lifecycle. The invariants are:
//
//   - One history is writable, except after a failover without a lease, until the old cluster is
//     fenced. No copy and no second ledger acknowledges a write (writes_test.go).
//   - An old member acknowledges no write once it could know of a recovery. A rehearsal fences no
//     member that has seen the original of its copy run since, and any other fence of it can be lifted.
//   - An acknowledged write is readable once and whole, or was reported by scribe reconcile, or is
//     newer than the source of a restore (writes_test.go).
//   - Only members change the store, and they never delete an object that the archive references or
//     that a member still needs. No advised command drops a published entry (bucket_test.go).
//   - A second environment made from production (staging_test.go) changes the stores only if
//     production has been absent, and never deletes an object or a key that production needs.
//     Production decrypts every value that it has not erased (subjects_test.go).
//   - A background task completes an erasure that a crash, a change of leader or an outage of the key
//     store has interrupted (erasure_test.go).
//   - The watcher receives a prefix of the history that it reads, or an error. A valid position is
//     never rejected (watcher_test.go).
//   - After each incident the expected cluster accepts writes and publishes, and its former voters
//     vote again.
//
// The watcher and the operator's commands use the production client and HTTP API. Their goroutines
// run in a synctest bubble, and only between the steps of the nodes (http_test.go).
//
//	go test ./internal/test/sim/regional -run 'TestOperator$' -seeds 500
//	go test ./internal/test/sim/regional -run 'TestOperator$' -v -seed 17
package regional
