// Package bulk imports files and directories into a ledger and exports them from it. Package
// datafile reads and writes their formats.
//
// An import is stateless: the ledger's contents show what has been done. It has three stages.
//
//  1. Read. All input is validated and sorted by key, so a malformed file causes no writes.
//  2. Compare. The records are merged with the ledger's key listing. Leaf hashes show which values
//     are already present. Encrypted values are read and compared instead.
//  3. Write. The remaining records are written in input order, each on the condition that its key
//     is unchanged since stage 2.
//
// Repeating an import, whether it succeeded or was killed, therefore writes only what is missing.
// The conditions protect against in-flight writes of a killed run and against a concurrent import,
// without relying on the ledger to remember idempotency keys.
//
// A log from a pipe passes through the stages repeatedly, whenever its next read could block.
//
// An export lists the keys at a single point in time and sorts them by seq, which restores the
// order of an imported file.
//
// Sorting spills to a temporary file, so memory use is nearly independent of the input size. The
// package's only goroutine copies standard input or a pipe; after a failed import, it exits when
// its read returns.
package bulk
