// Command audit measures how fast scribe audit reads a ledger from local files. The baseline is the
// minimum work of any audit: reading the files and computing the SHA-256 of the same messages
// (values, records and tree nodes).
//
//	go run ./bench/audit -entries 10000000 -rounds 3
//
// It builds a data directory with that many entries. Keys have 16 bytes, and values have 256 bytes,
// of which the second half repeats the random first half. The segments are laid out as compaction
// leaves them, with the ledger's records of each segment and compaction, under a signed checkpoint.
// Building takes about 3 µs of CPU time and 200 bytes of disk per entry. -dir keeps the directory
// for the next run.
//
// The audit and the baseline alternate, each in its own process and on all CPUs. The result is
// their ratio in wall time and in CPU time; CPU time is less sensitive to other load. The baseline
// hashes messages of the same number and lengths as the ledger's, and reads the files in 1 MiB
// chunks.
//
// -faults then injects 20 faults throughout a copy of the directory, and fails unless a single
// audit reports exactly their locations. The reported memory is the process's peak, excluding
// mapped files.
//
// -incremental BIN instead fills a node, adds an index, and evicts all segments to its object store. It
// counts the bytes of a full audit, and of another after 1,000 writes, 1,000 queries with signed answers
// and 10 evidence files of 100 records.
//
// -transfers N instead builds two directories with the same N transfers between 10,000 accounts, one of
// them under account rules. It alternates their audits, each in its own process and without a state.
//
// -reports BIN instead fills nodes with 20,000 and 200,000 transfers in one book, and with 15 and 150 books. It
// measures the bytes and the CPU time of scribe books, scribe holds expire and scribe audit on each.
package main
