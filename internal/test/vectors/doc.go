// Package vectors generates sdk/testdata, the proof vectors that the Go, Python and TypeScript
// verifiers must all pass. It has only tests. TestVectorsAreCurrent fails if the files differ from
// what the generator produces, and rewrites them if UPDATE_VECTORS is set.
//
// The proofs come from a model of the ledger and not from a node, because a forgery needs a ledger
// that signs something invalid, and because no node can hold 2^53 entries. Expected results are
// computed from the model's entries, never by a verifier.
package vectors
