// Package dataset reads and writes the files that people keep records in: CSV and TSV, NDJSON and JSON arrays.
//
// A file holds either rows, which are values and get their keys from a Template, or entries, which name key and value themselves. A row
// of a table is a JSON object of strings, in the order of the columns.
//
// Invariants:
//   - A cell stays the text that was typed. No number, date or space in it is interpreted.
//   - What can be read in two ways is an error that names the line, and the flag of scribe import that decides it. What is left out,
//     other than empty rows and empty columns without a name, is told to Options.Note.
//   - Memory is a small multiple of the largest record, which has at most MaxRecordBytes.
//
// The package opens no file and starts no goroutine.
package dataset
