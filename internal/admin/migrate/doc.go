// Package migrate imports the history of another store, etcd or Amazon QLDB, into a ledger.
//
// # Layout
//
// A source transaction becomes its puts and deletes, followed by a record with its revision, its
// time and a hash of the changes. All of these entries are written in one batch. Several small
// transactions can share a batch. The state as of a record's seq is therefore the source's state at
// that revision.
//
// A transaction that exceeds a batch is split into parts, whose records are versions of one key.
// Revisions that the source has compacted since the last run are a gap. One transaction replaces
// them: the difference between the ledger and the source's state at the compaction.
//
// # Stages
//
//  1. Check. The source and the ledger's part of the migration are read side by side. The
//     transactions that the ledger already has must equal the source's, and the remaining keys
//     must be valid. A remote source's history is cached for the other stages.
//  2. Write. Each batch requires that no key of the destination and no record was written since
//     the previous batch, or since stage 1. A late write of a killed run or a concurrent run thus
//     causes a conflict, after which stage 1 runs again. Nothing is written twice.
//  3. Compare. The ledger is read again and compared with the source's history and live keys.
//
// The records are the only state of a migration. The package starts no goroutines.
package migrate
