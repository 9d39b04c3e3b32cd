// Package erasure defines what a ledger stores about subjects, the people whose values can be erased.
// See docs/reference/format/erasure.md. Package subject holds the keys.
//
// The value of a write that names a subject is stored as ciphertext of the same length. Its content
// type is replaced by an [Envelope], so the entry's record identifies the key and commits to the
// plaintext. A verifier checks a plaintext against the record with the entry's [Salt], and needs
// neither the key nor the ciphertext.
//
// Each subject's keys have a generation. A system entry holds the subject's [Status], which states
// the last generation that is erased. An expiry is an erasure through the end of an older [Period].
//
// # Invariants
//
//   - The generations in a Status never decrease, so an erasure that any version of a Status
//     records is permanent.
//   - A write states the [State] revision at which its keys were chosen, and is rejected if one of
//     those keys has been erased since. Once a key is erased, therefore, only reconciliation can
//     append an entry under it.
//   - Confirming a guess of a value or of a subject's name against the ledger requires a Salt. A
//     Salt can be derived only from a subject's key or from the key store's keyring.
//
// The package performs no I/O and reads no clock. Nodes, auditors and clients share it.
package erasure
