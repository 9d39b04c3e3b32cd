// Package cold compares the cold tier with direct use of its object store. The store is versitygw,
// which the benchmark starts as a separate process with its own data directory.
//
//	go test -C bench/cold -run '^$' -bench Cold -timeout 0 . -args -entries 2000000
//
// To run one part, use -bench 'Cold/point', or scan, upload, restore or writes.
//
// # Comparisons
//
// Each result is a ratio to the simplest client of the same store, in the same run:
//
//   - point: ledger.Get of a key whose segment is only in the store, with the block and range
//     caches off. The baseline is a GET of the same byte range through the same client. Requests
//     and responses are counted at the HTTP transport.
//   - scan: all entries of such a ledger in key order. The baseline is parallel GETs of the same
//     blocks.
//   - upload: tier.Uploader with two segment files at a time, as in a node. The baseline is the
//     SDK's transfer manager with default settings, also with two files. The uploader hashes each
//     file, sends it with conditional requests, and reads every byte back. The report shows the
//     PUTs alone, the read-back alone, both, and both preceded by the daemon's verification of the
//     file against the segment root.
//   - restore: a new node that starts from the published archive, and fetches and verifies all of
//     it. The baseline is parallel GETs of the same objects into files. The report also shows the
//     time to the first read of a node that fetches nothing.
//   - writes: durable writes at a constant rate into a node that uploads its segments, while the
//     store works, returns 503 for everything, does not respond, or is recovering from either
//     fault. The conditions alternate, and quantiles cover all periods of one condition.
//     Five-second windows in which the hypervisor stole more than 1% of the CPU are counted and
//     excluded, because steal lasts for minutes and would affect one condition more than another.
//
// # Method
//
// As in bench/peers/engine, each measurement runs in its own process (the test binary with -child),
// the two sides swap order each round, and the medians over the rounds are compared. For both
// sides, the store's files are in the page cache as far as they fit. The client and the store share
// the CPUs, so on a small machine the benchmark compares total work.
//
// A local store delivers bytes faster than any network, and takes CPU time from its client. For
// scan and restore, -delay and -mbps simulate a remote store on both sides: -delay 15ms -mbps 100.
//
// This is a separate module, to keep the transfer manager out of the main go.mod.
//
// # Ownership
//
// A lab owns the store's process and a temporary directory, and removes both. A child process
// leaves only objects.
package cold
