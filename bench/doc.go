// Package bench holds what measures the whole: the HTTP load side by side with a bare handler (bench/load, bench/bare),
// nodes side by side with etcd and Redis (bench/peers, a module of its own), the storage engine side by side
// with Pebble (bench/peers/engine), the cold tier side by side with its own store (bench/cold, a module of its own), an hour
// of mixed load (bench/soak), and honest clients with and without a flood of wrong keys (bench/wrongkeys).
// What they share stands in bench/dataset and bench/phase.
// Benchmarks of single packages stand in the packages.
package bench
