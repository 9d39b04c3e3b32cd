// Package access implements authentication and authorization. A [Table] holds a ledger's access
// keys and is part of the replicated state. A request presents a secret, the table resolves it to a
// [Principal], and the principal's role and prefixes determine what the request may do.
//
// A ledger is unprotected until its first access key, which must be an admin key, is committed.
// From then on it is permanently protected: requests require an access key, and only the ledger
// itself writes under the reserved prefix.
//
// The table also holds the tenants, each of which owns its prefixes permanently.
//
//	who, err := table.Authenticate(secret, now)       // 401 on error
//	if !who.May(access.Read) || !who.Covers(key) {    // 403
//
// Invariants:
//   - A Table is immutable; a change produces a new one. A nil *Table represents an unprotected
//     ledger.
//   - Only hashes of secrets are stored. A secret has 256 random bits, so a fast hash is sufficient
//     and invalid secrets are cheap to reject.
//   - A table depends only on the log. An entry that does not parse grants nothing but is preserved
//     byte for byte.
//
// The package performs no I/O. The caller supplies the time and randomness.
package access
