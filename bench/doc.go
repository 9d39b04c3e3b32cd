// Package bench contains the whole-system benchmarks. Benchmarks of a single package are in that
// package.
//
//   - peers, a separate module, compares nodes with their design targets, etcd, immudb, Redis, a
//     bare HTTP handler (bare) and another build, and the storage engine with Pebble.
//   - cold, a separate module, compares the cold tier with direct use of its object store.
//   - features measures indexes, payments, proofs, subjects, tenants and invalid access keys.
//   - audit measures the audit of a large ledger.
//   - soak runs an hour of mixed load.
//
// They share a process launcher (internal/localnode), and rounds, statistics and tables
// (internal/measure).
package bench
