// Package position identifies a point in one history of a ledger.
//
// A seq alone is ambiguous: after a restore or a failover that lost entries, the same seq belongs
// to another entry. A [Position] adds part of the entry's leaf hash, which covers its seq, time, key
// and value. It stays valid on every member, archive and restored ledger that has that entry, and
// needs no state on the server. It detects accidents; only proofs protect against a dishonest
// server.
//
// Every request that resumes from a position must pass [Position.Check]. The package is pure.
package position
