// Package bench contains the whole-system benchmarks. Benchmarks of a single package are in that
// package.
//
//   - load compares a node with a bare HTTP handler (bare).
//   - peers, a separate module, compares nodes with etcd and Redis, and the storage engine with
//     Pebble.
//   - cold, a separate module, compares the cold tier with direct use of its object store.
//   - audit and proofs measure auditing and proofs in a large ledger.
//   - indexes compares indexed queries with SQLite, and measures what indexes cost a write.
//   - subjects measures what encryption costs a request, and how long an erasure takes.
//   - tenants compares the verified calls of tenants with those of an unlimited access key.
//   - payments compares transfers into one account with PostgreSQL.
//   - soak runs an hour of mixed load.
//   - wrongkeys measures the effect of a flood of invalid access keys on valid clients.
package bench
