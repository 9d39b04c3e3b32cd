// Package command encodes and decodes ledger commands, which are the payloads of Raft entries (see
// docs/reference/format/command.md). Clients submit a Write. The other commands are internal: they
// seal a memtable, record a segment or its object, compare roots, schedule a compaction, or update
// keys and signatures.
//
// Every replica decodes the same bytes, so the package is pure. Decode enforces every limit, so a
// command that decodes can be applied. Package ledger defines the effect of each command.
package command
