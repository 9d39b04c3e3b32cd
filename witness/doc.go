// Package witness obtains and verifies witness cosignatures. A witness signs a checkpoint only if
// it is consistent with the previous one that it signed, so a ledger cannot show different
// histories to different clients.
//
// The package implements the client side of C2SP tlog-witness, parses tlog-policy files, and
// verifies cosignature/v1 signatures.
//
//	policy, err := witness.ParsePolicy(file)
//	checkpoint, err := policy.Open(note)              // verifier: needs only the policy
//
//	c := witness.New(witness.Options{Policy: policy, Proof: …})
//	note, enough, err := c.Cosign(ctx, signed)        // ledger: collects cosignatures
//
// All decisions are made without I/O. A [Policy] determines which cosignatures suffice, and an
// internal scheduler decides which witness to query when and interprets the responses. The
// [Cosigner] sends the requests.
//
// Invariants:
//   - A cosignature is counted only if it verifies over the checkpoint's text with the witness's
//     key in the policy.
//   - Each witness backs off independently after a failed request, so a faulty or slow witness
//     delays no other.
//   - A witness that has cosigned entries that the ledger lacks remains in a fault state until it
//     cosigns again. Querying it more often does not help.
//   - Requests go only to the witnesses in the policy, and contain only what GET /checkpoint shows,
//     never a secret.
//
// A Cosigner runs one goroutine per request in flight, at most one per witness. Close waits for
// them.
package witness
