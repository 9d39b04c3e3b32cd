// Package command is the codec of the ledger's commands: the data of raft entries (docs/reference/format/command.md). A client's command
// is a Write. The others are the ledger's own: they seal a memtable, record a segment, compare roots, decide a merge, or say
// that a segment has an object.
//
// Every replica decodes the same bytes, so the package is pure, and Decode checks every limit: a command that decodes can be
// applied. What a command does is the business of package ledger.
package command
