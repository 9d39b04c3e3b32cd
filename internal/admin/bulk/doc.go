// Package bulk brings files and folders into a ledger, and out again. Package dataset has the formats.
//
// An import keeps no state: the ledger shows what is done. It has three stages.
//
//  1. Read. All input is checked and sorted by key, so a malformed file writes nothing.
//  2. Compare. The records are merged with the ledger's list of keys. Leaf hashes tell which values are there already.
//  3. Write. The others go out in the order of the input, each on the condition that its key is still as stage 2 saw it.
//
// So a run after a kill, or after success, writes only what is missing. The conditions hold against writes of a killed run that are still
// under way, and against a second import at the same time, however many idempotency keys the ledger has forgotten.
//
// An export lists the keys as of one moment and sorts them by seq, which gives an imported file its order back.
//
// Sorting spills to a temporary file, so memory hardly grows with the input. The only goroutine copies standard input. After an
// import that has failed, it ends once its read returns.
//
// # File formats
//
// This part reads and writes the files that people keep records in: CSV and TSV, NDJSON and JSON arrays.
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
package bulk
