// Package datafile converts between files and records, without access to a ledger.
//
// [ReadRecords] and [Writer] handle CSV, TSV, NDJSON and JSON arrays, and workbooks through
// package xlsx. Text may be compressed with gzip or Zstandard. A file holds either rows, which are
// values whose keys come from a [Template], or entries, which have explicit key and value fields. A
// table row becomes a JSON object, in column order. Its fields are strings unless [TypeOptions] are
// set, in which case a first pass over the file determines each column's notation.
//
// Each row of a table is compared with the header and with a profile of the rows above it, to
// recognize other headers, totals and footers. A word or a sum alone yields only a note. A row is
// rejected if the file's structure or both a label and a sum mark it, and dropped only if an option
// says so.
//
// Invariants:
//   - Cell text is preserved exactly, unless its column has a type. A workbook's cells have the
//     text that they display, unless that hides a part of the value. Neither exception affects keys.
//   - Ambiguous input is an error that names the line and the scribe import flag that resolves it.
//     Anything skipped, other than empty rows and unnamed empty columns, is reported to
//     ReadOptions.Note.
//   - Memory use is a small multiple of the largest record, which is at most MaxRecordBytes.
//     A compressed file or a workbook that expands beyond a limit is rejected.
package datafile
