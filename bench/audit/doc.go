// Command audit measures how fast scribe audit reads a ledger from local files, beside what any audit has to do: read the files' bytes,
// and compute the SHA-256 of the same messages (values, records, nodes of the trees).
//
//	go run ./bench/audit -entries 10000000 -rounds 3
//
// It makes a node's directory of that many entries, 16-byte keys and 256-byte values of which half is random and half repeats it, in
// segments as merges leave them, with the ledger's records of each segment and of each merge, under a signed checkpoint. That takes
// about 3 µs of processor an entry, and 200 bytes of disk. -dir keeps it for the next run.
//
// Both sides use all processors and take turns. Each turn is a process of its own. What counts is the ratio, by the clock and by
// processor time: the latter changes less when the machine has other work. The messages of the bare side are of the lengths and numbers
// that this ledger needs; its files are read in pieces of 1 MiB.
//
// -faults then plants 20 faults in a copy of the directory, all over the ledger, and fails unless one audit names the place of each, and
// no other. Memory is the most that the process had at a time, beside the files that it has mapped.
package main
