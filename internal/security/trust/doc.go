// Package trust holds what a verifier knows about one ledger: its signing keys, their expiry and
// the pinned checkpoint. It also stores that knowledge in a file, whose format is described in
// docs/reference/format/trust.md. The Go client and the auditor both use it.
//
// # Invariants
//
//   - A key becomes trusted only if the caller supplies it, or if a trusted key without an expiry
//     names it as its successor.
//   - A key's expiry only moves earlier. Supplying a retired key again does not restore it.
//   - A file is replaced atomically. A writer must hold its lock, and must have checked that the
//     new checkpoint extends the stored one. That check needs a proof from the ledger, so it is the
//     caller's job.
//   - A running verifier gives up its pin for an earlier one only if the file records that the user
//     has accepted the loss; see JudgeStoredPin.
//
// Keys and State are immutable values. The package starts no goroutines.
package trust
