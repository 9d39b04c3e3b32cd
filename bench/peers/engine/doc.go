// Package engine compares the storage engine of one node with Pebble v2, using the same entries on
// the same machine in one run:
//
//	go test -C bench/peers -run '^$' -bench Engine -timeout 0 ./engine -args -entries 10000000
//
// # Comparison
//
// Scribe runs as a single-voter node with its log and ledger. Every write is hashed into the ledger
// tree and is durable before it is acknowledged, and every segment has a Merkle tree. Reads go
// directly to the ledger. Pebble does no hashing. It uses Sync for durable writes and NoSync for
// the bulk load.
//
// Both get the same keys (16 bytes, in random order), the same values (256 bytes, of which the
// second half repeats the random first half), 64 MiB memtables with up to four waiting for a flush,
// the same block cache size, and their fast compressor (Snappy or S2). Pebble also gets a Bloom
// filter with 10 bits per key on each level, as is customary, and its newest format. All other
// settings are defaults, including the block size (4 KiB in Pebble, 8 KiB in Scribe). Before reads,
// each engine flushes its memtables and finishes the compactions that it considers due.
//
// # Method
//
// Each measurement runs in its own process (the test binary with -side and -phase), so that peak
// memory and I/O belong to one side. Each phase runs for both sides, in alternating order from
// round to round, and the medians are compared. The report shows the process's CPU time as well as
// wall time, because CPU time is more reliable on a shared machine.
//
// Bytes written are those of write calls (wchar in /proc/self/io), including zeros for
// preallocation. The kernel's device-level count is not usable when the page cache has large
// folios, which are dirtied whole. Bytes read at open are device reads, after the files have been
// dropped from the page cache.
//
// A third side, device, is not an engine. It performs only the disk I/O that durable writes
// require: group commits into preallocated log files, and three times as many bytes into tables.
// Its tail latency is a lower bound for any engine:
//
//	go test -C bench/peers -run '^$' -bench Engine -timeout 0 ./engine -args -soak 10m -rounds 1 -phases durable -sides pebble,scribe,device
//
// # Ownership
//
// Run creates one temporary directory and removes it. Each child process leaves its data for the
// next.
package engine
