// Package access says who may do what. A [Table] holds the keys of a ledger: it is part of the replicated state, so every member
// knows the same ones. A request shows a secret, the table finds the [Principal] behind it, and the principal says whether it may.
//
// A ledger is open to everyone until its first key, of an admin, is committed. From then on it is protected for good: no request
// is served without a key, and the keys below the reserved prefix are the ledger's own.
//
//	who, err := table.Authenticate(secret, now)       // 401 with an error
//	if !who.May(access.Read) || !who.Covers(key) {    // 403
//
// Invariants:
//   - A Table never changes; a change makes a new one. A nil *Table is that of an open ledger.
//   - Only hashes of secrets are kept. A secret has 256 random bits, so a fast hash is enough, and wrong ones cost little.
//   - Tables follow from the log alone: what does not parse grants nothing, and is kept byte for byte.
//
// The package is pure: no I/O, no clock. Randomness is handed in.
package access
