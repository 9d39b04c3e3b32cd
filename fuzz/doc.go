// Package fuzz opens damaged and forged files as a user would meet them: whole segments, logs, manifests and archives, read
// through the packages that the ledger reads them with. Decoders of parts have fuzz targets in their own packages.
//
// Flipped bytes stop at the first checksum. So a fuzz input is not a file but a program (type edit): it says which field of
// which piece of a valid file to change, which record to drop, which blocks to swap. Valid files are built by the production
// writers from seeded entries, taken apart by what docs/reference/format says, edited, and joined with lengths, references and checksums
// that hold. What is tried is the parser behind them. A program may also damage the finished files, and then checksums must
// tell.
//
// What must hold for every program:
//
//   - No panic, no endless loop, no allocation beyond the files' size and 1 MiB. What is refused is refused as damage.
//   - All ways to read what was accepted agree: by key, by seq, by scans in both directions, and by proof.
//   - Under the root that the manifest has recorded, what is proven, and all of a segment that verifies, is what was written.
//     A segment comes to a ledger through Table.Verify; a file that was only damaged since gives what was written or an error.
//
// # Adding a mutation
//
// A new field of a format goes into the function that lists the fields of its piece (dataBlockFields and its like), in the
// order of the file: all operations know it from there. A new operation is a constant among those of program_test.go, before
// opHead if it changes pieces, and a case in editPiece. What a new kind of file needs is a subject: its pieces, join and seal,
// and a test that joins them unedited to the very file that was taken apart.
//
// `make fuzz` runs the targets, and `make test` a few thousand seeded programs, and the corpora: about one program for each
// reason for which a reader refuses a file. A failure tells its program in words.
package fuzz
