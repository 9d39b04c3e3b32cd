// Package sign implements the ledger's signatures: its signing keys, the checkpoints that they
// sign, and the replicated state that tracks both.
//
// A [State] is part of the replicated state machine. Two commands change it, and every member
// applies them identically:
//
//   - A [Change] sets the signing keys and the origin. The first one gives the ledger its key.
//   - A signed checkpoint records the ledger's root at one size. It is never published before it is
//     in the log.
//
// A private [Key] never appears in a command, log, segment, object or error message. Members that
// lack the key keep working without it.
//
//	key, err := sign.NewKey("example.com/ledger", rand.Reader)
//	note, err := sign.Checkpoint(&checkpoint, key)        // a C2SP signed note
//	checkpoint, err := sign.Open(note, key.Verifier())    // needs only the verifier key
//
// Invariants:
//   - All checkpoints published under one origin belong to one history. A restored or recovered
//     cluster may lack entries that were signed, so its State is inherited: it signs nothing until
//     its own Change establishes the origin that it continues under.
//   - A State is derived from the log alone and is immutable; a command produces a new one. A nil
//     *State represents a ledger without a key.
//   - Every key replacement is a ledger entry whose value describes the change and is signed by the
//     previous keys, unless they were lost. A client that trusts one of the ledger's keys can
//     therefore discover the next.
//
// The package performs no I/O and reads no clock. The caller supplies randomness.
//
// # Ed25519
//
// The signatures of checkpoints and answers are checked with curve25519-voi, in the mode that
// accepts exactly what Go's crypto/ed25519 accepts. The same library makes the ledger's signatures,
// whose bytes equal Go's. In FIPS 140 mode, Go's package does all signing and checking.
//
// Each client and each ledger has a [KeyCache] of up to 16 parsed verifier keys. At the 8th
// signature of a key, the cache precomputes a table of up to 40 KiB that speeds up later checks. A
// command that checks only a few signatures builds no table.
package sign
