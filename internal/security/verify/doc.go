// Package verify checks the proofs and documents that a ledger returns as JSON or text. It performs no
// I/O and reads no clock, so a result depends only on the arguments. Package stateproof checks the
// binary format. The formats are specified in docs/reference/format.
//
// The files, in reading order:
//
//   - signature.go: the signature of a checkpoint.
//   - inclusion*.go, portable.go: an entry is in the ledger.
//   - content.go, erasure.go: a value belongs to a record, or was erased.
//   - order.go, segment*.go: segments cover the ledger, and leaves have their places in them.
//   - latest*.go, range.go, history.go: a key's newest version, a complete range, a key's versions.
//   - evidence*.go: the records of a key range in a period.
//   - index*.go: the answer to an index query, in the JSON and the binary format.
//   - strict.go, wire.go, consistency.go, errors.go: decoding and errors.
//
// A result holds only for someone who trusts its checkpoint. Package client decides that, and keeps
// every check that needs state: which keys are trusted, witness policies, consistency with the pin,
// freshness, and that reads include the client's own writes. It also compares responses with requests
// and with proven records, checks entry bundles, and checks the HTML page around an evidence document.
package verify
