// Package stateproof encodes and verifies state proofs: binary proofs of keys, ranges and histories
// in one state of a ledger. docs/reference/format/state-proof.md has the format, its rules, and what
// rests on audits.
//
//	p, err := stateproof.Decode(response)
//	// The caller verifies p.Checkpoint, and its consistency with the checkpoints of view.
//	state, view, err := view.Verify(p, checkpoint)
//	record, err := state.Newest(key)
//
// A [Proof] is only a claim. A [State] holds verified leaves, and each of its methods returns an
// error unless those leaves decide the question.
//
// Signed answers (docs/reference/format/answer.md) share that encoding. [View.VerifyEntries] proves their
// entries, and [Entries.Results] checks them against the [Statement] that a member has signed.
// [Statement.Validate] has the rules that clients and auditors share.
//
// The package performs no I/O, reads no clock and checks no signature. Whether a checkpoint is
// trusted and recent, and whether a value matches its record, is for the caller to decide. Views and
// states are immutable, and so are the records that they return.
package stateproof
