// Package erasure defines what a ledger stores about subjects, the people whose values can be erased.
// See docs/reference/format/erasure.md. Package subject holds the keys.
//
// The value of a write that names a subject is stored as ciphertext of the same length. Its content
// type is replaced by an [Envelope], so the entry's record identifies the key and commits to the
// plaintext. A verifier checks a plaintext against the record with the entry's [Salt], and needs
// neither the key nor the ciphertext.
//
// Each subject's keys have a generation. A system entry holds the subject's [Status], which states
// through which generation they are erased.
//
// # Invariants
//
//   - The generations in a Status never decrease, so every version proves a permanent erasure.
//   - A write states the [State] revision at which its keys were chosen, and is rejected if one of
//     them was erased since. No entry is therefore appended under a key whose erasure precedes it,
//     except by reconciliation.
//   - Without a Salt, which only a subject's key or the key store's keyring yields, nothing in the
//     ledger can confirm a guess of a value or of a subject's name.
//
// The package performs no I/O and reads no clock. Nodes, auditors and clients share it.
package erasure
