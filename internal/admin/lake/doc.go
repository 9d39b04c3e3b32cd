// Package lake exports a ledger's history to a folder or bucket as a sequence of Parquet files.
//
// The files are the only state. They are numbered consecutively, hold whole batches, and never change.
// Each has in its metadata a checkpoint that covers its rows, the export's options, and the cursor at
// which the next file starts. A file is created atomically and only if its name is free, and a run
// stops if the name is taken. The files therefore always hold a prefix of the history without
// duplicates, even if runs are killed or concurrent.
//
// Memory use is that of one row group, and a set of the exported subjects. The package starts no
// goroutines.
package lake
