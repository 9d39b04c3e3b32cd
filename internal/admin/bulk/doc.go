// Package bulk imports files and directories into a ledger and exports them from it.
//
// # Import and export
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
//
// # File formats
//
// [ReadRecords] and [Writer] handle CSV, TSV, NDJSON and JSON arrays, and workbooks through
// package xlsx. Text may be compressed with gzip or Zstandard. A file holds either rows, which are
// values whose keys come from a [Template], or entries, which have explicit key and value fields. A
// table row becomes a JSON object, in column order. Its fields are strings unless [TypeOptions] are
// set, in which case a first pass over the file determines each column's notation.
//
// Each row of a table is compared with the header and with a profile of the rows above it, to
// recognize other headers, totals and footers. A word or a sum alone yields only a note. A row is
// rejected only if the file's structure or both a label and a sum mark it, and dropped only if an
// option says so.
//
// Invariants:
//   - Cell text is preserved exactly, unless its column has a type. A workbook's cells have the
//     text that they display, unless that hides a part of the value. Neither exception affects keys.
//   - Ambiguous input is an error that names the line and the scribe import flag that resolves it.
//     Anything skipped, other than empty rows and unnamed empty columns, is reported to
//     ReadOptions.Note.
//   - Memory use is a small multiple of the largest record, which is at most MaxRecordBytes.
//     A compressed file or a workbook that expands beyond a limit is rejected.
package bulk
