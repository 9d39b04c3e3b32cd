// Package fuzz opens corrupt and forged files as a user would encounter them: whole segments, logs,
// manifests and archives, read through the packages that the ledger uses. Decoders of individual
// parts have fuzz targets in their own packages.
//
// Flipped bytes never get past the first checksum. A fuzz input is therefore not a file but a
// program of edits, such as changing a field, dropping a record or swapping two blocks. Valid files
// are built by the production writers from seeded entries, split into pieces according to
// docs/reference/format, edited, and reassembled with valid lengths, references and checksums. This
// exercises the parsers behind the checksums. A program may also corrupt the finished files, which
// the checksums must then detect.
//
// For every program:
//
//   - There is no panic, no endless loop, and no allocation beyond the files' size plus 1 MiB.
//     Every rejection is a corruption error.
//   - All ways of reading an accepted file agree: by key, by seq, by scans in both directions, and
//     by proof.
//   - Under the root that the manifest records, every proven entry, and every entry of a segment
//     that verifies, is the one that was written. A ledger accepts a segment only through
//     Table.Verify; a file that is corrupted later returns the written data or an error.
//
// # Adding a mutation
//
// Add a new format field, in file order, to the function that lists the fields of its piece, such
// as dataBlockFields; all operations then use it. A new operation is a constant in program_test.go,
// before opHead if it changes pieces, and a case in editPiece. A new kind of file needs a subject
// with pieces, join and seal, and a test that reassembling the unedited pieces reproduces the file.
//
// `make fuzz` runs the fuzz targets. `make test` runs a few thousand seeded programs and the
// corpora, which have about one program per rejection reason. A failure prints a description of its
// program.
package fuzz
