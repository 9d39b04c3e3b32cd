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
//
// # How a cluster uses the table
//
//   - Access keys are ledger entries under the reserved prefix. Only a dedicated command can write
//     there, so ordinary writes cannot. The manifest stores the table as of the last seal.
//   - Changes use optimistic concurrency control. A node validates a change against the latest
//     table and proposes it with that table's revision. If the revision has changed by the time the
//     entry is applied, the change is rejected and the node validates it again.
//   - Protection starts at the same entry on all members. After the entry of the first access key,
//     the apply loop rejects every write that has no principal, even if a lagging member accepted
//     the write.
//   - A member knows whether its table may be stale. A member without a leader could miss a
//     revocation, so it stops serving after access.offline_grace. The leader notifies a member
//     whose table is out of date.
//   - A protected ledger never appears open. A member creates the file PROTECTED before it applies
//     the first access key. The file marks the ledger as protected while the member is starting or
//     rebuilding its state.
//
// # Revocations
//
// Revocations are published immediately, because nodes that serve the archive use the archive's
// table. If that table grants access that the ledger has revoked, the leader seals, uploads and
// publishes without waiting for the tier policy. The leader detects this by comparing the two
// tables, so a new leader continues the work.
//
// A revocation also ends running requests. One timer in package httpapi authorizes all running
// requests again every 150 ms. If a request has lost access, the timer cancels its context and
// interrupts its reads and writes, on any route. This mechanism, the request's lease, costs a short
// request only a few atomic operations.
package access
